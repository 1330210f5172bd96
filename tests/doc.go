// Package tests tests the library's public API on in-memory nodes. Its subdirectories
// test the packages they are named after.
package tests
