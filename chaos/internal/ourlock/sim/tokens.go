package sim

import (
	cryptorand "crypto/rand"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"sync"
)

// seedTokens makes crypto/rand, the source of lock tokens, deterministic until restore is called.
// Package testing/cryptotest does the same, but works only in test binaries.
func seedTokens(seed uint64) (restore func()) {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)
	before := cryptorand.Reader
	cryptorand.Reader = &seededReader{source: rand.NewChaCha8(key)}
	return func() { cryptorand.Reader = before }
}

type seededReader struct {
	mu     sync.Mutex
	source io.Reader // guarded by mu
}

func (s *seededReader) Read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Read(p)
}
