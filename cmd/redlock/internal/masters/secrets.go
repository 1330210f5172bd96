package masters

import (
	"crypto/tls"
	"crypto/x509"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
	"github.com/quorumlock/redlock/cmd/redlock/internal/input"
	"github.com/quorumlock/redlock/cmd/redlock/internal/nodelist"
)

func hasPassword(a nodelist.Address) bool { return a.Password != "" }

func usesTLS(a nodelist.Address) bool { return a.TLSConfig != nil }

// readSecret is like read, but its errors omit the path, which may be the secret itself.
func (s *setting) readSecret() (string, error) {
	text, err := input.ReadFile(s.last(), input.MaxFileSize)
	if err != nil {
		return "", s.Errorf("%w (the value must be a path; it is not shown in case it is a secret)", err)
	}
	return text, nil
}

// loadPassword gives the content of -password-file to the addresses that have no password.
func (s *Settings) loadPassword() error {
	if !s.password.isSet() {
		return nil
	}
	text, err := s.password.readSecret()
	if err != nil {
		return err
	}
	password := strings.TrimSpace(text)
	if password == "" {
		return s.password.Errorf("%s is empty", display.Value(s.password.last()))
	}
	if strings.Contains(password, "\n") {
		return s.password.Errorf("%s has more than one line: it must contain only the password", display.Value(s.password.last()))
	}
	used := false
	for _, a := range s.addresses {
		if !hasPassword(a) {
			a.Password, used = password, true
		}
	}
	if !used {
		s.logger().Warn(s.password.Name + " is ignored, because every address has its own password")
	}
	s.noteIfWorldReadable(s.password.last())
	return nil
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
	config, err := s.tlsConfig()
	if err != nil {
		return err
	}
	wantsTLS := config != nil || slices.ContainsFunc(s.addresses, usesTLS)
	var plaintext []string
	for _, a := range s.addresses {
		switch {
		case a.Bare && wantsTLS:
			return s.nodeSource().Errorf("%s: the address has no scheme, but TLS is configured: start it with rediss:// for TLS or redis:// for plaintext", a.Position)
		case config == nil:
		case usesTLS(a):
			serverName := a.TLSConfig.ServerName
			a.TLSConfig = config.Clone()
			a.TLSConfig.ServerName = serverName
		case a.Network != "unix":
			plaintext = append(plaintext, a.Addr)
		}
	}
	if len(plaintext) > 0 {
		s.logger().Warn("connecting in plaintext: -ca, -cert and -key apply only to rediss:// addresses", "nodes", strings.Join(plaintext, ","))
	}
	return nil
}

// tlsConfig returns nil if no TLS flag is set.
func (s *Settings) tlsConfig() (*tls.Config, error) {
	switch {
	case s.cert.isSet() && !s.key.isSet():
		return nil, s.cert.Errorf("the private key is missing: add -key FILE, which may be the same file")
	case s.key.isSet() && !s.cert.isSet():
		return nil, s.key.Errorf("the certificate is missing: add -cert FILE, which may be the same file")
	case !s.ca.isSet() && !s.cert.isSet():
		return nil, nil
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if s.ca.isSet() {
		pem, err := s.ca.read()
		if err != nil {
			return nil, err
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(pem)) {
			return nil, s.ca.Errorf("%s contains no PEM certificate", display.Value(s.ca.last()))
		}
	}
	if s.cert.isSet() {
		pair, err := s.keyPair()
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

func (s *Settings) keyPair() (tls.Certificate, error) {
	cert, err := s.cert.readSecret() // it may include the key
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := s.key.readSecret()
	if err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair([]byte(cert), []byte(key))
	if err != nil {
		return pair, s.cert.Errorf("cannot use the certificate with the key from %s: %w", s.key.Name, err)
	}
	return pair, nil
}
