// Package e2e tests the redlock command against real servers. It is a separate module so
// that the library's users do not inherit its dependencies.
package e2e
