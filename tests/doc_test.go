// Package tests tests the library's public API on in-memory nodes.
//
// Test files are named FEATURE_test.go or FEATURE_ASPECT_test.go. Helpers that several files
// use are in fixture*_test.go.
package tests
