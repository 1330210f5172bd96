// Package prelude lists the packages and variables that a Go block in the documentation may
// use without declaring them. A block's own declarations take precedence.
package prelude

import (
	"context"
	_ "crypto/tls"
	_ "crypto/x509"
	"database/sql"
	_ "errors"
	_ "fmt"
	_ "log"
	_ "math/rand/v2"
	_ "net/http"
	_ "os"
	_ "os/signal"
	_ "sync"
	_ "syscall"
	"testing"
	_ "testing/synctest"
	"time"

	_ "github.com/go-co-op/gocron/v2"
	_ "github.com/prometheus/client_golang/prometheus"
	_ "github.com/redis/go-redis/extra/redisotel/v9"
	"github.com/redis/go-redis/v9"
	_ "github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	_ "github.com/quorumlock/redlock/fence"
	_ "github.com/quorumlock/redlock/internal/testbed/process"
	"github.com/quorumlock/redlock/once"
	_ "github.com/quorumlock/redlock/redlockgocron"
	_ "github.com/quorumlock/redlock/redlockotel"
	"github.com/quorumlock/redlock/redlockprom"
	_ "github.com/quorumlock/redlock/redlocktest"
)

var (
	ctx context.Context
	t   *testing.T
	db  *sql.DB

	urls   []string
	rdb    redis.UniversalClient
	client *redlock.Client
	lock   *redlock.Lock
	name   string
	ttl    time.Duration

	job     *once.Job
	metrics *redlockprom.Metrics

	// The application's work.
	settle func(context.Context, *redlock.Lock) error
	write  func()
)
