#!/bin/sh
# Starts what an owner has besides projects. The image comes from install.sh.
set -eu
rest() {
	name=$1
	shift
	docker run --detach --name "$name" "$@" life sh -c 'trap exit TERM; busybox sleep 1d & wait' >/dev/null
}
rest plain
docker exec plain sh -c 'echo kept >/own-layer; busybox rm /serve'
rest stopped --restart unless-stopped
docker stop stopped
rest follower --network container:plain
rest apart --restart always --cgroup-parent apart.slice
rest job --rm
docker run --detach --name films --restart unless-stopped --volume /mnt/films:/films life \
	sh -c 'trap exit TERM; : >/films/started; busybox sleep 1d & wait'
