package masters

import (
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/internal/redis/nodelist"
	"github.com/quorumlock/redlock/internal/redis/redisnode"
)

func hasPassword(a nodelist.Address) bool {
	return slices.ContainsFunc(a.Logins(), func(login *redis.Options) bool { return login.Password != "" })
}

func usesTLS(a nodelist.Address) bool { return a.TLSConfig != nil }

// readSecret is like s.read, but its errors omit the path, which may be the secret itself.
func (s *Settings) readSecret(file *setting) (string, error) {
	text, err := s.files.read(file.last())
	if err != nil {
		return "", file.Errorf("%w (the value must be a path; it is not shown in case it is a secret)", err)
	}
	return text, nil
}

// followNodesFile makes each new connection to the address reread its credentials from -nodes-file.
func (s *Settings) followNodesFile(a nodelist.Address) {
	for i, login := range a.Logins() {
		if login.Password == "" {
			continue
		}
		current := reloading(s, login, func() (*redis.Options, error) { return s.rereadLogin(a, i) })
		login.CredentialsProvider = func() (string, string) {
			latest := current()
			return latest.Username, latest.Password
		}
	}
}

// rereadLogin returns the login with the given index that -nodes-file now has for the address.
func (s *Settings) rereadLogin(a nodelist.Address, index int) (*redis.Options, error) {
	listed, err := s.readNodesFile()
	if err != nil {
		return nil, err
	}
	for _, b := range listed {
		if b.Addr == a.Addr && b.MasterName == a.MasterName && b.Logins()[index].Password != "" {
			return b.Logins()[index], nil
		}
	}
	return nil, s.file.Errorf("%s has no password for %s", display.Value(s.file.last()), display.Text(a.Addr))
}

func (s *Settings) readPassword() (string, error) {
	text, err := s.readSecret(&s.password)
	switch password := strings.TrimSpace(text); {
	case err != nil:
		return "", err
	case password == "":
		return "", s.password.Errorf("%s is empty", display.Value(s.password.last()))
	case strings.Contains(password, "\n"):
		return "", s.password.Errorf("%s has more than one line: it must contain only the password", display.Value(s.password.last()))
	default:
		return password, nil
	}
}

// loadPassword gives the content of -password-file to the logins that have no password.
func (s *Settings) loadPassword() error {
	if !s.password.isSet() {
		return nil
	}
	password, err := s.readPassword()
	if err != nil {
		return err
	}
	current, used := reloading(s, password, s.readPassword), false
	for _, a := range s.addresses {
		for _, login := range a.Logins() {
			if login.Password == "" {
				login.Password, used = password, true
				login.CredentialsProvider = func() (string, string) { return login.Username, current() }
			}
		}
	}
	if !used {
		s.logger().Warn(s.password.Name + " is ignored, because every address has its own password")
	}
	s.noteIfWorldReadable(s.password.last())
	return nil
}

// warnAboutIgnoredUsers logs the addresses that have a user name but no password.
func (s *Settings) warnAboutIgnoredUsers() {
	for _, a := range s.addresses {
		beforeAt := a.Options
		if a.IsGroup() {
			beforeAt = a.SentinelOptions
			if redisnode.CheckUser(a.Options) != nil {
				s.logger().Warn("ignoring username= without a password: add password=, or use -password-file", "node", a.Addr)
			}
		}
		if err := redisnode.CheckUser(beforeAt); err != nil {
			s.logger().Warn("ignoring a "+err.Error()+", or use -password-file", "node", a.Addr)
		}
	}
}

func (s *Settings) noteIfWorldReadable(file string) {
	// Windows reports every file as world-readable, whatever its access control list says.
	if info, err := os.Stat(file); err == nil && runtime.GOOS != "windows" && info.Mode()&0o004 != 0 {
		s.exposed = display.Text(file) + " contains passwords and is world-readable"
	}
}

// Exposed describes how other local users can read the nodes' passwords, or returns "".
func (s *Settings) Exposed() string {
	if _, err := s.Nodes(); err != nil {
		return ""
	}
	return s.exposed
}

// loadTLS applies -ca, -cert and -key to the rediss:// addresses.
func (s *Settings) loadTLS() error {
	configFor, err := s.tlsConfigs()
	if err != nil {
		return err
	}
	if err := nodelist.CheckSchemes(s.addresses, configFor != nil); err != nil {
		return s.nodeSource().Errorf("%w", err)
	}
	var plaintext []string
	for i, a := range s.addresses {
		switch {
		case configFor == nil:
		case usesTLS(a):
			a.TLSConfig, s.addresses[i].TLSFor = configFor(a.TLSConfig.ServerName), configFor
		case a.Network != "unix":
			plaintext = append(plaintext, a.Addr)
		}
	}
	if len(plaintext) > 0 {
		s.logger().Warn("connecting in plaintext: -ca, -cert and -key apply only to rediss:// addresses", "nodes", strings.Join(plaintext, ","))
	}
	return nil
}
