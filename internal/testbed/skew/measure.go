package skew

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

const (
	measureTimeout = time.Minute // only guards against a hang
	measurements   = 5           // Offset uses the sample with the shortest round trip
)

// Offset uses TIME to measure how far the clock of the Redis server at addr is ahead of this
// machine's clock. plusMinus bounds the error: half a round trip plus TIME's 1 µs resolution.
func Offset(addr string) (offset, plusMinus time.Duration, err error) {
	conn, err := net.DialTimeout("tcp", addr, measureTimeout)
	if err != nil {
		return 0, 0, fmt.Errorf("skew: %w", err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(measureTimeout)); err != nil {
		return 0, 0, fmt.Errorf("skew: %w", err)
	}
	r := bufio.NewReader(conn)
	for i := range measurements {
		o, pm, err := measure(conn, r)
		if err != nil {
			return 0, 0, fmt.Errorf("skew: time of %s: %w", addr, err)
		}
		if i == 0 || pm < plusMinus {
			offset, plusMinus = o, pm
		}
	}
	return offset, plusMinus, nil
}

// measure takes one sample, using only wall clock readings. time.Now reads the monotonic clock
// separately, so mixing the two would add an error if the process is descheduled between the reads.
func measure(w io.Writer, r *bufio.Reader) (offset, plusMinus time.Duration, err error) {
	before := wall()
	if _, err := io.WriteString(w, "*1\r\n$4\r\nTIME\r\n"); err != nil {
		return 0, 0, err
	}
	line, err := r.ReadString('\n')
	if err != nil {
		return 0, 0, err
	}
	half := wall().Sub(before) / 2
	if half < 0 {
		return 0, 0, errors.New("this machine's clock went back meanwhile")
	}
	if line != "*2\r\n" {
		return 0, 0, fmt.Errorf("answered %q", line)
	}
	var seconds, micros, length int64
	if _, err := fmt.Fscanf(r, "$%d\r\n%d\r\n$%d\r\n%d\r\n", &length, &seconds, &length, &micros); err != nil {
		return 0, 0, err
	}
	return time.Unix(seconds, micros*1000).Sub(before.Add(half)), half + time.Microsecond, nil
}

// wall returns the time without its monotonic reading.
func wall() time.Time { return time.Now().Round(0) }
