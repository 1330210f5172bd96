package holder

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/quorumlock/redlock/cmd/redlock/internal/textfile"
)

const forced = "redlock_forced_unlocks_total"

// countForced increments the counter of forced unlocks in the file, creating the file if needed.
func countForced(ctx context.Context, file string) error {
	return textfile.Update(ctx, file, func(old string) (string, error) {
		count := uint64(0)
		for _, line := range strings.Split(old, "\n") {
			if value, ok := strings.CutPrefix(line, forced+" "); ok {
				var err error
				if count, err = strconv.ParseUint(strings.TrimSpace(value), 10, 64); err != nil {
					return "", fmt.Errorf("%s has an invalid counter; correct or delete the file: %w", file, err)
				}
			}
		}
		return fmt.Sprintf("# HELP %[1]s Locks that redlock unlock has freed on this machine.\n# TYPE %[1]s counter\n%[1]s %[2]d\n", forced, count+1), nil
	})
}
