# shellcheck shell=bash
# The commit of the newest release, for .ci/api and .ci/behavior.
newest=f69fd0a1
