// Command client is a lock client that the tests build against each library version.
// It reads lines of the form "COMMAND ARGUMENT..." and prints one quoted reply for each.
//
//	client OWNER FENCING URL...
//
// This file uses only the API that all releases have.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/quorumlock/redlock"
)

const ttl = time.Hour

var (
	ctx     = context.Background()
	options = redlock.Options{Owner: os.Args[1], KeyPrefix: "app:", NodeTimeout: time.Minute}
	client  *redlock.Client
	lock    *redlock.Lock // from the latest acquisition
)

var commands = map[string]func(args []string) string{
	"try":     func(args []string) string { return keep(client.TryAcquire(ctx, args[0], ttl)) },
	"acquire": func(args []string) string { return keep(client.Acquire(ctx, args[0], ttl)) },
	"extend":  func([]string) string { return status(lock.Extend(ctx, ttl)) },
	"release": func([]string) string { return status(lock.Release(ctx)) },
}

func main() {
	var err error
	if client, err = redlock.Open(os.Args[3:], &options); err != nil {
		log.Fatal(err)
	}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		fmt.Printf("%q\n", commands[words[0]](words[1:]))
	}
}

func keep(acquired *redlock.Lock, err error) string {
	lock = acquired
	return status(err)
}

func status(err error) string {
	var quorum *redlock.QuorumError
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, redlock.ErrHeld) && errors.As(err, &quorum):
		return "held by " + quorum.Holder()
	default:
		return err.Error()
	}
}
