# shellcheck shell=bash
# The repository's Go modules, and how to fetch them without publishing them.

module=github.com/quorumlock/redlock

# The nested modules that are released, each after the modules it imports.
# shellcheck disable=SC2034 # used by the scripts that source this file
released=(redlockprom redlockotel redlockgocron internal/testbed chaos bench examples)

# .ci/soak writes the commit that has passed all its steps to this file, and .ci/release requires it.
# shellcheck disable=SC2034 # used by the scripts that source this file
soak_record=chaos-report/soak/passed

# use_private_cache switches to a separate module cache, so that unpublished versions never
# enter the user's. Third-party modules stay in it between runs, which keeps builds cached.
use_private_cache() {
	local cache=${XDG_CACHE_HOME:-$HOME/.cache}/redlock-ci/mod
	GOPROXY=file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)
	export GOPROXY GOMODCACHE=$cache GOFLAGS='-modcacherw -trimpath' GOWORK=off GONOSUMDB=$module
	# The go command caches each version's list of files, but every run reuses the same version.
	export GODEBUG=goindex=0
}

# forget_own_modules removes this repository's modules from the private cache.
forget_own_modules() {
	rm -rf "${GOMODCACHE:?}/"{"${module%/*}","cache/download/${module%/*}",cache/vcs}
}

# fetch_from_git DIRECTORY makes the go command fetch our modules from a local repository.
fetch_from_git() {
	forget_own_modules
	export GONOPROXY=${module%/*} GIT_CONFIG_COUNT=1
	export GIT_CONFIG_KEY_0=url.file://$1.insteadOf GIT_CONFIG_VALUE_0=https://$module
}

# snapshot DIRECTORY creates a repository that holds the current commit and no tags.
snapshot() {
	git init -q "$1"
	git -C "$1" pull -q --no-tags "$PWD" HEAD
}
