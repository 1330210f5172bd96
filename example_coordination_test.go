package redlock_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/redlocktest"
)

// A web server locks an export, and a worker in another process finishes it.
func ExampleClient_Resume() {
	ctx, nodes := context.Background(), redlocktest.Nodes(3)
	web, worker := exampleClient(nodes, nil), exampleClient(nodes, nil)
	defer web.Close()
	defer worker.Close()

	lock, err := web.TryAcquire(ctx, "export:42", 10*time.Minute) // covers the time in the job queue
	if err != nil {
		log.Panic(err)
	}
	ticket, err := lock.Detach() // send the ticket with the job
	if err != nil {
		log.Panic(err)
	}

	for range 2 { // the job queue delivers the job twice
		lock, err := worker.Resume(ctx, ticket, time.Minute)
		if errors.Is(err, redlock.ErrLost) {
			fmt.Println("skipped: the ticket has expired or was used")
			continue
		}
		if err != nil {
			log.Panic(err)
		}
		fmt.Println("exporting under", lock.Name())
		if err := lock.Release(ctx); err != nil {
			log.Panic(err)
		}
	}
	// Output:
	// exporting under export:42
	// skipped: the ticket has expired or was used
}

// A payment locks both accounts. A payment in the other direction cannot deadlock with it.
func ExampleClient_DoAll() {
	client := exampleClient(redlocktest.Nodes(3), &redlock.Options{Fencing: true})
	defer client.Close()

	accounts := []string{"account:9", "account:4"}
	err := client.DoAll(context.Background(), accounts, time.Minute, func(ctx context.Context, locks *redlock.LockSet) error {
		for _, name := range locks.Names() {
			fmt.Println(name, "has a fencing token:", locks.Lock(name).Fence() > 0)
		}
		return ctx.Err()
	})
	fmt.Println("error:", err)
	// Output:
	// account:4 has a fencing token: true
	// account:9 has a fencing token: true
	// error: <nil>
}

// Every replica of a service calls Lead, and one of them at a time runs the function.
func ExampleClient_Lead() {
	client := exampleClient(redlocktest.Nodes(3), &redlock.Options{Owner: "replica-1"})
	defer client.Close()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	err := client.Lead(ctx, "compactor", time.Minute, func(ctx context.Context, _ *redlock.Lock) error {
		leader, err := client.Leader(ctx, "compactor")
		fmt.Println("leader:", leader, err)
		stop()       // a real service would be stopped by a signal
		<-ctx.Done() // the leader works until then, or until it loses the lock
		return nil
	})
	fmt.Println("resigned:", errors.Is(err, context.Canceled))
	// Output:
	// leader: replica-1 <nil>
	// resigned: true
}

// A router follows an election without taking part in it, to know where to send requests.
func ExampleClient_FollowLeader() {
	nodes := redlocktest.Nodes(3)
	router, replica := exampleClient(nodes, nil), exampleClient(nodes, &redlock.Options{Owner: "replica-1:8080"})
	defer router.Close()
	defer replica.Close()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()

	runReplica := func() {
		_ = replica.Lead(ctx, "compactor", time.Minute, func(ctx context.Context, _ *redlock.Lock) error {
			<-ctx.Done()
			return nil
		})
	}
	for leader, err := range router.FollowLeader(ctx, "compactor") {
		switch {
		case errors.Is(err, redlock.ErrNoQuorum):
			fmt.Println("leader unknown:", err) // the loop continues when the nodes recover
		case err != nil:
			fmt.Println("stopped:", errors.Is(err, context.Canceled))
		case leader == "":
			fmt.Println("no leader")
			go runReplica()
		default:
			fmt.Println("leader:", leader)
			stop() // a real router would be stopped by a signal
		}
	}
	// Output:
	// no leader
	// leader: replica-1:8080
	// stopped: true
}
