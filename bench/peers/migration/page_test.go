package migration_test

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
)

// This is the example in docs/migrating.md. It needs servers, so it is only compiled.
func Example() {
	urls := []string{"redis://lock-a", "redis://lock-b", "redis://lock-c"}
	settle := func(context.Context, *redlock.Lock) error { return nil }
	//nolint:errcheck // the result of the job matters more than that of Shutdown
	run := func(ctx context.Context) error {
		client, err := redlock.Open(urls, &redlock.Options{
			Polling:   true,     // while any old client runs
			KeyPrefix: "locks:", // old clients lock "locks:settle"
		})
		if err != nil {
			return err
		}
		defer client.Shutdown(context.Background())
		return client.Do(ctx, "settle", 8*time.Second, settle, redlock.WaitAtMost(5*time.Second))
	}
	fmt.Println(run(context.Background()))
}

func TestThePagesSnippetsAreCompiledExamples(t *testing.T) {
	unindented := func(path string) string {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		return strings.ReplaceAll(string(text), "\t", "")
	}
	page, examples := unindented("../../../docs/migrating.md"), unindented("page_test.go")
	snippets := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(page, -1)
	require.NotEmpty(t, snippets)
	for _, snippet := range snippets {
		require.Contains(t, examples, snippet[1])
	}
}
