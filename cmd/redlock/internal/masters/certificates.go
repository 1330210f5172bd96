package masters

import (
	"crypto/tls"
	"crypto/x509"
	"errors"

	"github.com/quorumlock/redlock/cmd/redlock/internal/display"
)

// tlsConfigs returns a function that makes the configuration for a server, or nil if no TLS flag
// is set.
func (s *Settings) tlsConfigs() (configFor func(serverName string) *tls.Config, err error) {
	switch {
	case s.cert.isSet() && !s.key.isSet():
		return nil, s.cert.Errorf("the private key is missing: add -key FILE, which may be the same file")
	case s.key.isSet() && !s.cert.isSet():
		return nil, s.key.Errorf("the certificate is missing: add -cert FILE, which may be the same file")
	case !s.ca.isSet() && !s.cert.isSet():
		return nil, nil
	}
	shared := &tls.Config{MinVersion: tls.VersionTLS12}
	var roots func() *x509.CertPool
	if s.ca.isSet() {
		if shared.RootCAs, err = s.readRoots(); err != nil {
			return nil, err
		}
		roots = reloading(s, shared.RootCAs, s.readRoots)
	}
	if s.cert.isSet() {
		pair, err := s.readKeyPair()
		if err != nil {
			return nil, err
		}
		shared.Certificates = []tls.Certificate{pair}
		shared.GetClientCertificate = offer(reloading(s, pair, s.readKeyPair))
	}
	return func(serverName string) *tls.Config {
		config := shared.Clone()
		config.ServerName = serverName
		if roots != nil {
			// The built-in verification can use only a fixed RootCAs, so the function verify
			// replaces it.
			config.InsecureSkipVerify = true
			config.VerifyConnection = func(c tls.ConnectionState) error { return verify(c.PeerCertificates, serverName, roots()) }
		}
		return config
	}, nil
}

// offer returns a GetClientCertificate callback. Like crypto/tls with Config.Certificates, it sends
// the current certificate only if the server accepts its type and issuer.
func offer(current func() tls.Certificate) func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
	return func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		if pair := current(); request.SupportsCertificate(&pair) == nil {
			return &pair, nil
		}
		return &tls.Certificate{}, nil
	}
}

// verify checks a server's certificate chain and name, as crypto/tls does.
func verify(chain []*x509.Certificate, serverName string, roots *x509.CertPool) error {
	if len(chain) == 0 || serverName == "" { // an empty DNSName would match every certificate
		return errors.New("tls: no certificate or server name to verify")
	}
	opts := x509.VerifyOptions{DNSName: serverName, Roots: roots, Intermediates: x509.NewCertPool()}
	for _, issuer := range chain[1:] {
		opts.Intermediates.AddCert(issuer)
	}
	if _, err := chain[0].Verify(opts); err != nil {
		return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
	}
	return nil
}

func (s *Settings) readRoots() (*x509.CertPool, error) {
	pem, err := s.read(&s.ca)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(pem)) {
		return nil, s.ca.Errorf("%s contains no PEM certificate", display.Value(s.ca.last()))
	}
	return roots, nil
}

func (s *Settings) readKeyPair() (tls.Certificate, error) {
	cert, err := s.readSecret(&s.cert) // the certificate file may also contain the key
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := s.readSecret(&s.key)
	if err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair([]byte(cert), []byte(key))
	if err != nil {
		return pair, s.cert.Errorf("cannot use the certificate with the key from %s: %w", s.key.Name, err)
	}
	return pair, nil
}
