package once_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"time"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/node"
	"github.com/quorumlock/redlock/once"
	"github.com/quorumlock/redlock/redlocktest"
)

func ExampleJob_DoFor() {
	// A real program calls redlock.Open.
	client, err := redlock.NewFrom([]node.Node{redlocktest.NewNode("memory", nil)}, &redlock.Options{NodeTimeout: 5 * time.Second, RetryFor: 15 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	job, err := once.New(client, "settle", once.Day, &once.Options{Offset: 2 * time.Hour})
	if err != nil {
		log.Fatal(err)
	}
	settle := func(_ context.Context, period once.Period, _ *redlock.Lock) error {
		fmt.Println("settling from", period.Start)
		return nil
	}

	ctx := context.Background()
	for range 2 { // the second call finds the record
		if err := job.DoFor(ctx, "2025-06-28", settle); err != nil {
			log.Fatal(err)
		}
	}
	fmt.Println(job.Done(ctx, "2025-06-28"))
	if err := client.Shutdown(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// settling from 2025-06-28 02:00:00 +0000 UTC
	// true <nil>
}

func ExampleJob_History() {
	// A real program calls redlock.Open.
	client, err := redlock.NewFrom([]node.Node{redlocktest.NewNode("memory", nil)}, &redlock.Options{Owner: "web-1", NodeTimeout: 5 * time.Second, RetryFor: 15 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	job, err := once.New(client, "settle", once.Day, nil)
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()
	_ = job.DoFor(ctx, "yesterday", func(context.Context, once.Period, *redlock.Lock) error {
		return errors.New("the bank is offline")
	})

	// Any host can ask which periods need attention.
	week, err := job.History(ctx, 7)
	if err != nil {
		log.Fatal(err)
	}
	for _, s := range week {
		if s.State == once.StateFailed || s.State == once.StateInterrupted {
			fmt.Printf("attempt %d %s on %s\n", s.Attempts, s.State, s.Owner)
		}
	}
	if err := client.Shutdown(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: attempt 1 failed on web-1
}

// Give each tenant a job of its own, so that a failure repeats only that tenant's work.
func Example_tenants() {
	// A real program calls redlock.Open.
	client, err := redlock.NewFrom([]node.Node{redlocktest.NewNode("memory", nil)}, &redlock.Options{NodeTimeout: 5 * time.Second, RetryFor: 15 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	ctx := context.Background()

	// Shuffle the tenants on each host. Otherwise all hosts wait for the same tenant.
	tenants := []string{"north", "south"}
	for _, i := range rand.Perm(len(tenants)) {
		job, err := once.New(client, "settle:"+tenants[i], once.Day, nil)
		if err != nil {
			log.Fatal(err)
		}
		err = job.DoFor(ctx, "yesterday", func(context.Context, once.Period, *redlock.Lock) error {
			fmt.Println("settling", tenants[i])
			return nil
		})
		if err != nil {
			log.Print(err) // go on with the other tenants
		}
	}

	if err := client.Shutdown(ctx); err != nil {
		log.Fatal(err)
	}
	// Unordered output:
	// settling north
	// settling south
}
