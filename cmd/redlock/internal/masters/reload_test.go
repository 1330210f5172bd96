//go:build unix

package masters_test

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func firstNode(t *testing.T, args ...string) (*redis.Options, *strings.Builder) {
	t.Helper()
	s, log := parse(t, args...)
	nodes, err := s.Nodes()
	require.NoError(t, err)
	return nodes[0].Options, log
}

// login returns the credentials of a new connection.
func login(t *testing.T, node *redis.Options) string {
	t.Helper()
	require.NotNil(t, node.CredentialsProvider)
	user, password := node.CredentialsProvider()
	return user + ":" + password
}

func rewrite(t *testing.T, file, content string) {
	t.Helper()
	require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
}

func writePipe(t *testing.T, content string) string {
	t.Helper()
	r, w, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, r.Close()) })
	_, err = w.WriteString(content)
	require.NoError(t, errors.Join(err, w.Close()))
	return fmt.Sprintf("/dev/fd/%d", r.Fd())
}

func TestAnUnusablePasswordFileKeepsTheLastPassword(t *testing.T) {
	for want, spoil := range map[string]func(file string) error{
		"no such file":       os.Remove,
		"is empty":           func(file string) error { return os.Truncate(file, 0) },
		"more than one line": func(file string) error { return os.WriteFile(file, []byte("hunter2\nhunter2"), 0o600) },
		"regular file":       func(file string) error { return errors.Join(os.Remove(file), syscall.Mkfifo(file, 0o600)) },
	} {
		file := writeFile(t, "first")
		node, log := firstNode(t, "-nodes", "redis://locks@a:1", "-password-file", file)
		rewrite(t, file, "second\r\n")
		assert.Equal(t, "locks:second", login(t, node))
		assert.Empty(t, log.String())

		require.NoError(t, spoil(file))
		assert.Equal(t, "locks:second", login(t, node), want)
		assert.Equal(t, "locks:second", login(t, node), want)
		assert.Equal(t, 1, strings.Count(log.String(), want), log)
		assert.NotContains(t, log.String(), "hunter2")

		require.NoError(t, os.Rename(writeFile(t, "third"), file))
		assert.Equal(t, "locks:third", login(t, node))
	}
}

func TestANodesFileChangesCredentialsButNotNodes(t *testing.T) {
	file := writeFile(t, "redis://blue:first@a:1\nredis://:other@b:2")
	node, log := firstNode(t, "-nodes-file", file)
	rewrite(t, file, "redis://:other@b:2\nredis://green:second@a:1")
	assert.Equal(t, "green:second", login(t, node))
	rewrite(t, file, "redis://:third@c:3\nredis://:other@b:2")
	assert.Equal(t, "green:second", login(t, node))
	assert.Contains(t, log.String(), "a:1")
}

// An identity is a self-signed certificate and its key, in PEM.
type identity struct{ cert, key string }

func newIdentity(t *testing.T, serial int64) identity {
	t.Helper()
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(serial), NotAfter: time.Now().Add(time.Hour),
		DNSNames: []string{"a"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	require.NoError(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	require.NoError(t, err)
	return identity{
		string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
	}
}

// handshake connects node to a server with the given identity. It returns the serial number of the
// client's certificate, or 0 if there is none.
func handshake(t *testing.T, node *redis.Options, server identity) (serial int64, err error) {
	t.Helper()
	pair, err := tls.X509KeyPair([]byte(server.cert), []byte(server.key))
	require.NoError(t, err)
	listener, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequestClientCert})
	require.NoError(t, err)
	defer listener.Close()
	presented := make(chan int64, 1)
	go func() {
		defer close(presented)
		if conn, err := listener.Accept(); err == nil {
			defer conn.Close()
			if secure := conn.(*tls.Conn); secure.Handshake() == nil && len(secure.ConnectionState().PeerCertificates) > 0 {
				presented <- secure.ConnectionState().PeerCertificates[0].SerialNumber.Int64()
			}
		}
	}()
	conn, err := tls.Dial("tcp", listener.Addr().String(), node.TLSConfig)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	return <-presented, nil
}

func TestEachConnectionUsesTheCurrentCertificates(t *testing.T) {
	first, second := newIdentity(t, 1), newIdentity(t, 2)
	ca, cert, key := writeFile(t, first.cert), writeFile(t, first.cert), writeFile(t, first.key)
	node, _ := firstNode(t, "-nodes", "rediss://a:1", "-ca", ca, "-cert", cert, "-key", key)
	for i, step := range []struct {
		file, content      string
		trusted, untrusted identity
		wantSerial         int64
	}{
		{ca, "", first, second, 1},
		{ca, second.cert, second, first, 1},
		{cert, second.cert, second, first, 1}, // the key does not match yet
		{key, second.key, second, first, 2},
		{key, "", second, first, 2},
	} {
		rewrite(t, step.file, step.content)
		serial, err := handshake(t, node, step.trusted)
		require.NoError(t, err, i)
		assert.Equal(t, step.wantSerial, serial, i)
		_, err = handshake(t, node, step.untrusted)
		require.ErrorAs(t, err, new(x509.UnknownAuthorityError), i)
	}
}

func TestACertificateFromTheCAMustNameTheServer(t *testing.T) {
	server := newIdentity(t, 1)
	for host, valid := range map[string]bool{"a": true, "127.0.0.1": true, "b": false, "127.0.0.2": false, "[::1]": false} {
		node, _ := firstNode(t, "-nodes", "rediss://"+host+":1", "-ca", writeFile(t, server.cert))
		if _, err := handshake(t, node, server); valid {
			assert.NoError(t, err, host)
		} else {
			assert.ErrorAs(t, err, new(x509.HostnameError), host)
		}
	}
	node, _ := firstNode(t, "-nodes", "rediss://a:1", "-cert", writeFile(t, server.cert), "-key", writeFile(t, server.key))
	_, err := handshake(t, node, server)
	assert.ErrorAs(t, err, new(*tls.CertificateVerificationError), "without -ca, the system's CAs apply")
}

func TestPipesAreReadOnce(t *testing.T) {
	id := newIdentity(t, 1)
	both := writePipe(t, id.cert+id.key)
	node, log := firstNode(t, "-nodes-file", writePipe(t, "rediss://a:1"), "-password-file", writePipe(t, "secret\n"),
		"-ca", writePipe(t, id.cert), "-cert", both, "-key", both)
	for range 2 {
		assert.Equal(t, ":secret", login(t, node))
		serial, err := handshake(t, node, id)
		require.NoError(t, err)
		assert.EqualValues(t, 1, serial)
	}
	assert.Empty(t, log.String())
}

func TestBothPasswordsOfASentinelGroupAreReadAgain(t *testing.T) {
	list := func(version string) string {
		return "redis://:sentinel-a" + version + "@s:1?master_name=a&password=master-a" + version + "\n" +
			"redis://watcher@s:1?master_name=b&password=master-b" + version + "\n"
	}
	nodesFile, passwordFile := writeFile(t, list("1")), writeFile(t, "file1")
	s, _ := parse(t, "-nodes-file", nodesFile, "-password-file", passwordFile)
	groups, err := s.Nodes()
	require.NoError(t, err)

	rewrite(t, nodesFile, list("2"))
	rewrite(t, passwordFile, "file2")
	assert.Equal(t, ":master-a2", login(t, groups[0].Options))
	assert.Equal(t, ":sentinel-a2", login(t, groups[0].SentinelOptions))
	assert.Equal(t, ":master-b2", login(t, groups[1].Options))
	assert.Equal(t, "watcher:file2", login(t, groups[1].SentinelOptions))
}
