package redlockgocron_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"time"

	"github.com/go-co-op/gocron/v2"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/redlockgocron"
	"github.com/quorumlock/redlock/redlocktest"
)

// Every server runs this code, and one of them settles each hour.
func ExampleLocker() {
	client := exampleClient()
	settled := make(chan struct{})
	settle := func() { fmt.Println("settled"); close(settled) }

	locker, err := redlockgocron.NewLocker(client, 30*time.Second, 30*time.Minute) // TTL, minimum hold
	if err != nil {
		log.Fatal(err)
	}
	scheduler, err := gocron.NewScheduler(gocron.WithDistributedLocker(locker))
	if err != nil {
		log.Fatal(err)
	}
	job, err := scheduler.NewJob(gocron.CronJob("0 * * * *", false), gocron.NewTask(settle), gocron.WithName("settle"))
	if err != nil {
		log.Fatal(err)
	}
	scheduler.Start()

	if err := job.RunNow(); err != nil { // instead of waiting for the hour
		log.Fatal(err)
	}
	<-settled

	if err := errors.Join(scheduler.Shutdown(), client.Shutdown(context.Background())); err != nil {
		log.Fatal(err)
	}
	// Output: settled
}

// Every server runs this code, and the leader runs all jobs.
func ExampleElector() {
	client := exampleClient()
	polled := make(chan struct{})
	poll := sync.OnceFunc(func() { fmt.Println("polled"); close(polled) })

	elector, err := redlockgocron.NewElector(client, "scheduler", 10*time.Second)
	if err != nil {
		log.Fatal(err)
	}
	go func() { log.Print(elector.Run(context.Background())) }()
	scheduler, err := gocron.NewScheduler(gocron.WithDistributedElector(elector))
	if err != nil {
		log.Fatal(err)
	}
	if _, err := scheduler.NewJob(gocron.DurationJob(100*time.Millisecond), gocron.NewTask(poll)); err != nil {
		log.Fatal(err)
	}
	scheduler.Start()
	<-polled

	// Stop the jobs first. The client's Shutdown then resigns.
	if err := errors.Join(scheduler.Shutdown(), client.Shutdown(context.Background())); err != nil {
		log.Fatal(err)
	}
	// Output: polled
}

// exampleClient returns a client with in-memory nodes. A real program calls redlock.Open.
func exampleClient() *redlock.Client {
	var nodes []node.Node
	for _, n := range redlocktest.Nodes(3) {
		nodes = append(nodes, n)
	}
	// The long timeout keeps the output independent of CPU load.
	client, err := redlock.NewFrom(nodes, &redlock.Options{NodeTimeout: 5 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	return client
}
