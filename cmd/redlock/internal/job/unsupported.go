//go:build !unix

package job

// Main does nothing: guard processes exist only on Unix.
func Main() {}
