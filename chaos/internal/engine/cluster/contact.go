package cluster

import (
	"crypto/tls"
	"crypto/x509"

	"github.com/redis/go-redis/v9"

	"github.com/quorumlock/redlock/internal/testkit/redisnodetest"
	"github.com/quorumlock/redlock/node"
)

// A Contact holds the settings for connecting to a node. It can be sent as JSON to a client that
// runs in another process.
type Contact struct {
	Addr     string `json:"addr"`
	Username string `json:"username,omitempty"`
	Password string `json:"password,omitempty"`
	DB       int    `json:"db,omitempty"`
	Protocol int    `json:"protocol,omitempty"` // RESP version; 0 means the default
	CA       []byte `json:"ca,omitempty"`       // CA certificate in PEM; nil means no TLS
}

// options converts the contact to go-redis options.
func (c *Contact) options() *redis.Options {
	o := &redis.Options{Addr: c.Addr, Username: c.Username, Password: c.Password, DB: c.DB, Protocol: c.Protocol}
	if c.CA != nil {
		o.TLSConfig = &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
		o.TLSConfig.RootCAs.AppendCertsFromPEM(c.CA)
	}
	return o
}

// A guarded server needs connection settings, such as credentials, TLS or a RESP version.
type guarded interface {
	contact() Contact // leaves Addr empty
}

// A secured server may use TLS, in which case its proxies use TLS too.
type secured interface {
	secure() *tls.Config // returns nil if the server does not use TLS
}

// Connect returns the connections to the nodes.
func Connect(contacts []Contact) []node.Node {
	var nodes []node.Node
	for _, c := range contacts {
		nodes = append(nodes, redisnodetest.New(c.options()))
	}
	return nodes
}

// Reachable is a [Cluster] whose nodes other local processes can also connect to.
type Reachable interface {
	Cluster

	// Contacts returns the connection settings for each of the client's nodes.
	Contacts(client int) []Contact
}
