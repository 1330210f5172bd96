//go:build go1.26

// The module declares Go 1.23 for the library's users. Without this directive, newer
// toolchains would build the command with the older TLS and runtime defaults of Go 1.23.
//go:debug default=go1.26

package main
