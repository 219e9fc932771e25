#!/bin/sh
# tools.sh TOOL ARGUMENT...: stand-ins for the tools of a home server. Each calls Docker in the order of its model.
set -eu

# create NAME SETTINGS: creates a container through Docker's API. The pipe stays open, or Docker would cancel the request.
create() {
	rm -f /root/request
	mkfifo /root/request
	exec 3<>/root/request
	printf 'POST /containers/create?name=%s HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: %s\r\n\r\n%s' \
		"$1" "${#2}" "$2" >&3
	docker system dial-stdio <&3 | grep '"Id"'
}

# settings NAME: what a container was created with.
settings() {
	config=$(docker inspect --format '{{json .Config}}' "$1")
	printf '%s,"HostConfig":%s}' "${config%\}}" "$(docker inspect --format '{{json .HostConfig}}' "$1")"
}

# each_network NAME COMMAND...: runs the command with each network of a container, followed by that container.
each_network() {
	container=$1
	shift
	# shellcheck disable=SC2016 # for Docker's template
	for network in $(docker inspect --format '{{range $name, $_ := .NetworkSettings.Networks}}{{$name}} {{end}}' "$container"); do
		"$@" "$network" "$container"
	done
}

# reconnect NETWORK NAME
reconnect() {
	docker network disconnect --force "$1" "$2"
	docker network connect --alias "$2" "$1" "$2"
}

case $1 in
publish)
	# publish VERSION: what a pull of a newer image leaves.
	mkdir -p /root/image
	printf 'FROM base\nRUN echo %s >/version\n' "$2" >/root/image/Dockerfile
	docker build --quiet --tag app /root/image
	;;
update)
	# update NAME: as Watchtower.
	old=$(settings "$2")
	docker kill --signal TERM "$2"
	docker wait "$2"
	docker rm --force "$2"
	create "$2" "$old"
	each_network "$2" reconnect
	docker start "$2"
	;;
recreate)
	# recreate NAME: as Portainer.
	old=$(settings "$2")
	docker stop "$2"
	docker rename "$2" "$2-old"
	each_network "$2-old" docker network disconnect --force
	create "$2" "$old"
	docker start "$2"
	docker rm "$2-old"
	;;
back-up)
	# back-up NAME FILE SECONDS: as docker-volume-backup. It fails if the file changes meanwhile.
	docker stop "$2"
	cp "$3" /root/backup
	sleep "$4"
	cmp "$3" /root/backup
	docker start "$2"
	;;
delete)
	# delete FOLDER: as Dockge. The folder itself may be a mount point.
	(cd "$2" && docker compose down --remove-orphans)
	find "$2" -mindepth 1 -delete
	;;
esac
