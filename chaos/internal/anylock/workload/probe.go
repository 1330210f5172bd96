package workload

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
)

// probeArgument makes any program that links this package run as the probe, including a user's
// test binary. It is an argument because a wrapper may clear the environment.
const probeArgument = "redlock-chaos-probe"

func init() {
	if len(os.Args) != 3 || os.Args[1] != probeArgument {
		return
	}
	if err := probe(os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, "probe:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// probe is the job that a command runs under its lock. It connects to the harness, sends its
// fencing token, and echoes every byte until the harness closes the connection.
func probe(addr string) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	fence, _ := strconv.ParseInt(os.Getenv("REDLOCK_FENCE"), 10, 64) // 0 if there is none
	if err := binary.Write(conn, binary.BigEndian, fence); err != nil {
		return err
	}
	_, err = io.Copy(conn, conn)
	return err
}
