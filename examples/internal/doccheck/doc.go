// Package doccheck tests the repository's documentation. It contains only tests:
//
//	go test -count=1 ./examples/internal/doccheck
//
// The -count flag is needed because the test cache ignores files outside this module.
// The tests read the files that git tracks, except those in testdata directories, and check that
//
//   - every Go code block in a Markdown file compiles against the workspace;
//   - so do the release's Go blocks, Example functions and example programs, which need the git history;
//   - the test in docs/usage.md passes, and the function trigger in docs/patterns.md loses no trigger;
//   - every relative link and image leads to a tracked file, and every anchor to a heading;
//   - every page and anchor under docs/ that a Go, YAML or shell file mentions exists;
//   - every path in the clone that a shell block names exists;
//   - every directory in the layout table of CONTRIBUTING.md exists.
//
// A Go block is a whole file, a list of top-level declarations, or a list of statements, which
// becomes the body of a function that returns an error. Unless it has a package clause, a block
// may use the packages and variables of testdata/prelude.go without declaring them. Unused
// variables and imports are the only errors that are ignored.
package doccheck
