package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTheReportedCommandLineHidesTheServers(t *testing.T) {
	for args, want := range map[string]string{
		"-urls redis://:secret@a -yes": "bench -urls URLS -yes",
		"-urls a:1,b:2 -yes":           "bench -urls URLS -yes",
		"--urls=a:1 -yes":              "bench --urls=URLS -yes",
		"-urls env":                    "bench -urls env",
	} {
		assert.Equal(t, want, commandLine("bench", strings.Fields(args)))
	}
}

func TestTheReportedCommandLineQuotesArgumentsWithSpaces(t *testing.T) {
	assert.Equal(t, `go run ./bench -rate '200 per minute' -out 'Ann'\''s report'`,
		commandLine("go run ./bench", []string{"-rate", "200 per minute", "-out", "Ann's report"}))
}
