// Package tests tests the library's public API on in-memory nodes.
package tests
