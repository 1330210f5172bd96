# shellcheck shell=bash
# Images and containers for the tests. Images are built from local servers; none is pulled.

built_images=()
compose_started=

# build_images [ARGUMENT...] runs chaos/internal/engine/docker/image and sets $images to the
# comma-separated names. Images that did not exist before are removed on exit.
build_images() {
	local existing name
	existing=$(docker images --format '{{.Repository}}:{{.Tag}}' redlock-chaos)
	images=$(chaos/internal/engine/docker/image "$@")
	for name in ${images//,/ }; do
		grep -qxF "$name" <<<"$existing" || built_images+=("$name")
	done
}

build_test_image() {
	docker image inspect redlock-chaos:test &>/dev/null || build_images redlock-chaos:test
}

compose() {
	local command=(docker compose)
	docker compose version &>/dev/null || command=(docker-compose)
	REDLOCK_IMAGE=redlock-chaos:test "${command[@]}" -p "redlock-ci-$$" "$@"
}

# with_compose COMMAND... runs the command with REDLOCK_NODES set to the five masters of
# docker-compose.yml.
with_compose() {
	local id urls=(redis://127.0.0.1:710{1..5})
	build_test_image
	compose_started=yes
	compose up -d
	for id in $(compose ps -q); do
		wait_until_healthy "$id"
	done
	REDLOCK_NODES=$(IFS=, && echo "${urls[*]}") "$@"
	compose down -v
	compose_started=
}

wait_until_healthy() {
	for _ in {1..600}; do
		[[ $(docker inspect -f '{{.State.Health.Status}}' "$1") != healthy ]] || return 0
		sleep 0.2
	done
	echo "container $1 did not become healthy"
	return 1
}

docker_leftovers() {
	local label
	for label in com.github.quorumlock.redlock.chaos "com.docker.compose.project=redlock-ci-$$"; do
		docker ps -a --filter "label=$label" --format 'container {{.Names}}'
		docker network ls --filter "label=$label" --format 'network {{.Name}}'
		docker volume ls --filter "label=$label" --format 'volume {{.Name}}'
	done
}

remove_docker_resources() {
	[[ -z $compose_started ]] || compose down -v &>/dev/null || true
	((${#built_images[@]} == 0)) || docker rmi "${built_images[@]}" &>/dev/null || true
}
