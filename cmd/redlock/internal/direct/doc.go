// Package direct reads and changes keys on the nodes without holding a lock on them.
//
// [Servers] lists and reads keys with SCAN and GET, so it works for a user that may not run
// scripts; only [Servers.Peek] needs EVAL. A [Group] sends the library's own commands, such as a
// conditional delete.
package direct
