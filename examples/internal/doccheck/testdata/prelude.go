// Package prelude lists the packages and variables that a Go block in the documentation may
// use without declaring them. A block's own declarations take precedence.
package prelude

import (
	"context"
	"crypto/tls"
	"database/sql"
	_ "errors"
	_ "fmt"
	_ "log"
	"log/slog"
	_ "net/http"
	_ "os"
	_ "os/signal"
	_ "sync"
	_ "syscall"
	"testing"
	_ "testing/synctest"
	"time"

	_ "github.com/go-co-op/gocron/v2"
	"github.com/jackc/pgx/v5"
	_ "github.com/prometheus/client_golang/prometheus"
	_ "github.com/redis/go-redis/extra/redisotel/v9"
	_ "github.com/redis/go-redis/v9"
	_ "github.com/stretchr/testify/require"

	"github.com/quorumlock/redlock"
	_ "github.com/quorumlock/redlock/chaos/testbed/process"
	"github.com/quorumlock/redlock/fence"
	_ "github.com/quorumlock/redlock/redlockgocron"
	_ "github.com/quorumlock/redlock/redlockotel"
	_ "github.com/quorumlock/redlock/redlockprom"
	_ "github.com/quorumlock/redlock/redlocktest"
)

var (
	ctx    context.Context
	err    error
	logger *slog.Logger
	t      *testing.T

	urls      []string
	sentinels map[string][]string
	tlsConfig *tls.Config
	client    *redlock.Client
	lock      *redlock.Lock
	name      string
	ticket    string
	ttl       time.Duration

	db    *sql.DB
	tx    *sql.Tx
	pgxTx pgx.Tx
	guard fence.Guard
	day   string

	// The application's work.
	settle  func(context.Context, *redlock.Lock) error
	compact func(context.Context) error
	pay     func(ctx context.Context, fromFence, toFence int64) error
	write   func()
)
