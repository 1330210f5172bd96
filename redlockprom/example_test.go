package redlockprom_test

import (
	"log"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlockprom"
)

func ExampleNew() {
	client, err := redlock.Open([]string{"redis://a:6379", "redis://b:6379", "redis://c:6379"}, &redlock.Options{
		Trace: redlockprom.New(prometheus.DefaultRegisterer, nil).Trace(),
	})
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
}

// A nightly job has the date in its lock name, as in settle:2026-06-30. Lock strips the date to
// keep the number of label values small.
func ExampleOptions() {
	job := func(name string) string {
		before, _, _ := strings.Cut(name, ":")
		return before
	}
	redlockprom.New(prometheus.NewRegistry(), &redlockprom.Options{Lock: job})
}
