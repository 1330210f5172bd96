// Package race lets heavy tests reduce their load under the race detector, which slows them down
// up to ten times. Such a test must also run without the detector in .ci/run or .ci/soak. A long
// search in the root module uses package sampling instead.
package race
