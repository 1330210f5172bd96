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
	"github.com/quorumlock/redlock/once"
	"github.com/quorumlock/redlock/redlockgocron"
	"github.com/quorumlock/redlock/redlocktest"
)

// Every server runs this code, and each hour is settled once, even if its task is hours late.
func Example() {
	client := exampleClient()
	settled := make(chan struct{})
	report := sync.OnceFunc(func() { fmt.Println("settled"); close(settled) })
	settle := func(ctx context.Context, _ once.Period, _ *redlock.Lock) error { report(); return ctx.Err() }

	job, err := once.New(client, "settle", once.Hour, &once.Options{CatchUp: 3 * time.Hour})
	if err != nil {
		log.Fatal(err)
	}
	scheduler, err := gocron.NewScheduler()
	if err != nil {
		log.Fatal(err)
	}
	task := gocron.NewTask(func(ctx context.Context) {
		if err := job.Do(ctx, settle); err != nil {
			log.Print(err)
		}
	})
	_, err = scheduler.NewJob(gocron.CronJob("0 * * * *", false), task, gocron.WithStartAt(gocron.WithStartImmediately()))
	if err != nil {
		log.Fatal(err)
	}
	scheduler.Start()
	<-settled

	if err := errors.Join(scheduler.Shutdown(), client.Shutdown(context.Background())); err != nil {
		log.Fatal(err)
	}
	// Output: settled
}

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
	scheduler, err := gocron.NewScheduler(gocron.WithDistributedElector(elector), gocron.WithStopTimeout(time.Hour))
	if err != nil {
		log.Fatal(err)
	}
	if _, err := scheduler.NewJob(gocron.DurationJob(100*time.Millisecond), gocron.NewTask(poll)); err != nil {
		log.Fatal(err)
	}
	scheduler.Start()
	<-polled

	if err := scheduler.Shutdown(); err != nil {
		log.Fatal(err) // a job is still running, so exit without resigning
	}
	if err := client.Shutdown(context.Background()); err != nil { // resigns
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
	client, err := redlock.NewFrom(nodes, &redlock.Options{NodeTimeout: 5 * time.Second, RetryFor: 15 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	return client
}
