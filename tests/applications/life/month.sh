#!/bin/sh
# month.sh STEP: plays one habit of a server's owner, and prints what the owner sees afterwards. Each habit can be repeated.
# It needs the image and the projects of install.sh, and habits/tools.sh as /root/tools.sh.
set -eu
export DOCKER_BUILDKIT=0
rest='trap exit TERM; busybox sleep 1d & wait'
stacks=$(docker info --format '{{.DockerRootDir}}')/volumes/stacks/_data

# in_manager ARGUMENT...: runs Compose as a manager does, on a path that only the manager has.
in_manager() {
	# shellcheck disable=SC2016 # for the inner shell
	unshare --mount sh -ec 'mount -t tmpfs none /media; mkdir /media/1; mount --bind "$0" /media/1
		cd /media/1; docker-compose --project-name managed "$@"' "$stacks" "$@"
}

# project NAME: standard input has its services.
project() {
	mkdir -p "/srv/$1"
	cat >"/srv/$1/compose.yaml"
	(cd "/srv/$1" && docker-compose up --detach)
}

play() {
	case $1 in
	setup)
		docker tag life base
		docker run --detach --name manager --restart always --volume stacks:/data --volume /run/docker.sock:/run/docker.sock life sh -c "$rest"
		echo "services: {web: {image: life, restart: always, command: [sh, -c, '$rest'], volumes: [/own]}}" >"$stacks/compose.yaml"
		in_manager up --detach
		docker run --detach --name films --restart always --volume /mnt/films:/films:ro --device /dev/zero:/dev/stick life sh -c "$rest"
		sh /root/tools.sh publish 1
		docker network create web
		docker run --detach --name updated --restart unless-stopped --network web app sh -c "$rest"
		# Each number goes to a Docker volume, and then to a folder of another project.
		# shellcheck disable=SC2016 # for the container's shell
		docker run --detach --name counter --restart always --volume counted:/a --volume /srv/clock/data:/b life \
			sh -c 'trap exit TERM; while :; do echo >>/a/n; echo >>/b/n; busybox sleep 0.1; done'
		;;
	run)
		docker rm --force byhand || true
		docker run --detach --name byhand life sh -c "$rest"
		docker run --rm life sh -c :
		;;
	update)
		sh /root/tools.sh publish $(($(docker exec updated busybox cat /version) + 1))
		sh /root/tools.sh update updated
		;;
	manage)
		in_manager exec -T web sh -c 'echo kept >>/own/file'
		in_manager up --detach --force-recreate
		;;
	back-up) sh /root/tools.sh back-up "$(docker ps --format '{{.Names}}' | grep shop.db)" /srv/shop/compose.yaml 12 ;;
	create)
		docker rm --force child || true
		docker run --rm --volume /:/host:ro life \
			busybox chroot /host docker run --detach --name child life sh -c "$rest"
		;;
	add)
		project late <<END
services:
  app: {image: life, restart: always, command: [sh, -c, 'echo >/data/file; $rest'], volumes: ['./data:/data']}
  extra: {image: life, command: [sh, -c, '$rest'], profiles: [extra]}
END
		;;
	profile) (cd /srv/late && docker-compose --profile extra up --detach) ;;
	delete)
		echo "services: {app: {image: life, command: [sh, -c, '$rest']}}" | project trial
		(cd /srv/trial && docker-compose down --volumes)
		rm -r /srv/trial
		;;
	restart)
		systemctl restart docker
		docker ps --all --quiet --filter status=exited | xargs --no-run-if-empty docker start
		;;
	prune)
		docker create life sh
		docker system prune --all --volumes --force
		docker tag life base
		;;
	esac
}

play "$1" >/root/month.log 2>&1 || { cat /root/month.log; exit 1; }
docker ps --all --format '{{.Names}} {{.State}}' | sort
docker volume ls --quiet | sed -E 's/^[0-9a-f]{64}$/anonymous/' | sort | xargs
docker network ls --format '{{.Name}}' | sort | xargs
docker images --format '{{.Repository}}' | sort | xargs
docker exec updated busybox cat /version
in_manager exec -T web busybox find /own -type f -exec busybox cat {} +
docker exec films busybox ls /films /dev/stick
cd /srv && echo ./*
