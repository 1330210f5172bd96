# shellcheck shell=bash
# Unsets the caller's settings, such as REDLOCK_NODES, for scripts that run our programs. It keeps the
# variables that package testenv keeps.

for variable in "${!REDLOCK_@}"; do
	grep -qF "\"$variable\"," internal/testkit/testenv/testenv.go || unset "$variable"
done
