module github.com/quorumlock/redlock

go 1.23.0

require (
	github.com/redis/go-redis/v9 v9.16.0
	github.com/stretchr/testify v1.12.1
	golang.org/x/sync v0.15.0
)

require (
	github.com/alicebob/miniredis/v2 v2.40.0
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	github.com/dgryski/go-rendezvous v0.0.0-20200823014737-9f7001d12a5f // indirect
	github.com/urfave/cli/v3 v3.12.0
	github.com/yuin/gopher-lua v1.1.1 // indirect
	go.yaml.in/yaml/v3 v3.0.5 // indirect
)
