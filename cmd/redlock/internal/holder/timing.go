package holder

import "time"

// watchFor returns how long to watch for an extension of keys with the given TTLs, longest
// first. A keep-alive extends the lock after at most a third of the TTL, so the next extension
// comes within a third of the remaining time.
func watchFor(ttls []time.Duration) time.Duration {
	if len(ttls) == 0 || ttls[0] == forever {
		return 0
	}
	return ttls[0]/3 + time.Second
}

// delayFor returns how long to block a lock whose longest remaining TTL is given. A keep-alive
// extends the lock while at least two thirds of the TTL remain, so even without tracking, a
// live holder notices the loss within half of the remaining time. It then needs time to stop.
func delayFor(longest time.Duration) time.Duration {
	const least, stopTime = 15 * time.Second, 6 * time.Second
	if longest == forever {
		return least
	}
	return max(least, (longest/2 + stopTime).Round(time.Millisecond))
}

// delayOf returns -delay, or the default for the given remaining TTL.
func (u *unlocking) delayOf(longest time.Duration) time.Duration {
	if u.delay > 0 {
		return max(u.delay, time.Millisecond) // the shortest TTL that Redis accepts
	}
	return delayFor(longest)
}
