// Package gocron tests package redlockgocron with real Redis servers and in real time. The tests
// are in this module so that users of redlockgocron do not inherit the testbed's dependencies.
// They run only under .ci/soak.
package gocron
