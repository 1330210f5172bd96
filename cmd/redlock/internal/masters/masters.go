// Package masters has what all commands need to know of the Redis masters, from flags, the
// environment, or a file.
package masters

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/urfave/cli/v3"

	"github.com/quorumlock/redlock"
	"github.com/quorumlock/redlock/cmd/redlock/internal/exit"
	"github.com/quorumlock/redlock/internal/redisnode"
)

// Settings are the flags that all commands have. Make them with New.
type Settings struct {
	URLs           string
	File           string
	Prefix         string
	Owner          string
	NodeTimeout    time.Duration
	ConnectTimeout time.Duration
	CA, Cert, Key  string
	Log            string
	Verbose, Quiet bool
}

// Flags returns the flags that fill s.
func (s *Settings) Flags() []cli.Flag {
	text := func(to *string, name, env, usage string) *cli.StringFlag {
		return &cli.StringFlag{Name: name, Destination: to, Value: *to, Sources: cli.EnvVars(env), Usage: usage, Category: "masters"}
	}
	duration := func(to *time.Duration, name, env, usage string) *cli.DurationFlag {
		return &cli.DurationFlag{Name: name, Destination: to, Value: *to, Sources: cli.EnvVars(env), Usage: usage, Category: "masters"}
	}
	s.NodeTimeout, s.ConnectTimeout, s.Log = 50*time.Millisecond, 5*time.Second, "text"
	return []cli.Flag{
		text(&s.URLs, "nodes", nodesVariable, "`URLs` of the masters, such as redis://user:password@host:6379/0, with commas between"),
		text(&s.File, "nodes-file", fileVariable, "`file` with one URL a line, in place of -nodes; # begins a comment"),
		text(&s.Prefix, "prefix", "REDLOCK_PREFIX", "put before every name to make the key"),
		text(&s.Owner, "owner", "REDLOCK_OWNER", "who holds, for people (default host:pid)"),
		duration(&s.NodeTimeout, "node-timeout", "REDLOCK_NODE_TIMEOUT", "the wait for a master's answer"),
		duration(&s.ConnectTimeout, "connect-timeout", "REDLOCK_CONNECT_TIMEOUT", "the wait for a connection"),
		text(&s.CA, "ca", "REDLOCK_CA", "PEM `file` with the authorities for rediss:// (default the system's)"),
		text(&s.Cert, "cert", "REDLOCK_CERT", "PEM `file` with our certificate"),
		text(&s.Key, "key", "REDLOCK_KEY", "PEM `file` with its key"),
		&cli.StringFlag{Name: "log", Destination: &s.Log, Value: s.Log, Sources: cli.EnvVars("REDLOCK_LOG"), Usage: "text, json or none, on standard error"},
		&cli.BoolFlag{Name: "v", Destination: &s.Verbose, Usage: "say more"},
		&cli.BoolFlag{Name: "q", Destination: &s.Quiet, Usage: "say nothing but errors"},
	}
}

// Logger returns what -log, -v and -q ask for: warnings and errors by default.
func (s *Settings) Logger() (*slog.Logger, error) {
	level := slog.LevelWarn
	switch {
	case s.Verbose && s.Quiet:
		return nil, exit.Errorf(exit.Usage, "-v and -q: want one of them")
	case s.Verbose:
		level = slog.LevelInfo
	case s.Quiet:
		level = slog.LevelError
	}
	opts := &slog.HandlerOptions{Level: level}
	switch s.Log {
	case "text", "":
		return slog.New(slog.NewTextHandler(os.Stderr, opts)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(os.Stderr, opts)), nil
	case "none":
		return slog.New(slog.NewTextHandler(io.Discard, opts)), nil
	default:
		return nil, exit.Errorf(exit.Usage, "-log or REDLOCK_LOG is %q, want text, json or none", s.Log)
	}
}

// Nodes returns the options of the masters. Errors never show a URL, which may hold a
// password.
func (s *Settings) Nodes() ([]*redis.Options, error) {
	urls, err := s.urls()
	if err != nil {
		return nil, err
	}
	config, err := s.tls()
	if err != nil {
		return nil, err
	}
	nodes := make([]*redis.Options, len(urls))
	for i, u := range urls {
		if nodes[i], err = redisnode.ParseURL(u); err != nil {
			return nil, exit.Errorf(exit.Usage, "URL %d of %d (not shown, it may hold a password): %w", i+1, len(urls), err)
		}
		if nodes[i].TLSConfig != nil && config != nil {
			config := config.Clone()
			config.ServerName = nodes[i].TLSConfig.ServerName
			nodes[i].TLSConfig = config
		}
	}
	return nodes, nil
}

// Client returns a client of the masters. What opts has beyond the flags stays.
func (s *Settings) Client(opts redlock.Options) (*redlock.Client, error) {
	nodes, err := s.Nodes()
	if err != nil {
		return nil, err
	}
	opts.KeyPrefix, opts.NodeTimeout, opts.ConnectTimeout = s.Prefix, s.NodeTimeout, s.ConnectTimeout
	if opts.Owner == "" {
		opts.Owner = s.Owner
	}
	return redlock.New(nodes, &opts)
}

// tls returns the configuration that the files make, or nil if there are none.
func (s *Settings) tls() (*tls.Config, error) {
	if s.CA == "" && s.Cert == "" && s.Key == "" {
		return nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if s.CA != "" {
		pem, err := os.ReadFile(s.CA)
		if err != nil {
			return nil, exit.Errorf(exit.Usage, "-ca: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, exit.Errorf(exit.Usage, "-ca: %s has no certificate in PEM", s.CA)
		}
	}
	if s.Cert == "" && s.Key == "" {
		return config, nil
	}
	pair, err := tls.LoadX509KeyPair(s.Cert, s.Key)
	if err != nil {
		return nil, exit.Errorf(exit.Usage, "-cert and -key: %w", err)
	}
	config.Certificates = []tls.Certificate{pair}
	return config, nil
}
