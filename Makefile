# CONTRIBUTING.md says what each layer needs.

help: ## show this
	@awk -F ':.*## ' '/^[a-z]+:.*## / { printf "make %-8s %s\n", $$1, $$2 }' Makefile

test: ## run the tests of the library, with a sample of each long search
	go test ./...

all: ## run the tests of all modules
	REDLOCK_FULL_SEARCH=1 go test work
	cd bench/peers && GOWORK=off go test ./...

race: ## the same with the race detector (needs a C compiler)
	go test -race work
	cd bench/peers && GOWORK=off go test -race ./...

lint: ## run golangci-lint (format and vet too) in every module
	.ci/lint

chaos: ## inject faults into embedded nodes and check the locks, in about a minute
	go run ./chaos

fuzz: ## search for inputs that break something, ten seconds with each target
	.ci/fuzz

ci: ## run the checks that every change must pass (as root: installs what is missing)
	.ci/run

soak: ## run the long checks, which a release requires, on an idle machine
	.ci/soak

dist: ## build the CLI's binaries, Debian packages and image, without publishing them
	.ci/dist

.PHONY: help test all race lint chaos fuzz ci soak dist
