package userinput

import (
	"crypto/x509"
	"fmt"
	"os"
)

// RootsEnv is the environment variable that names a PEM file with the CA certificates for rediss:// URLs.
const RootsEnv = "REDLOCK_CA"

// RootsFromEnv returns the certificates in the file that [RootsEnv] names, or nil if the variable is empty.
func RootsFromEnv() (*x509.CertPool, error) {
	path := Clean(os.Getenv(RootsEnv))
	if path == "" {
		return nil, nil
	}

	pem, err := ReadConfig(path)
	if err != nil {
		return nil, fmt.Errorf("read the CA file: open %s: %w", path, err)
	}

	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(pem)) {
		return nil, fmt.Errorf("the CA file %s contains no PEM certificate", path)
	}
	return roots, nil
}
