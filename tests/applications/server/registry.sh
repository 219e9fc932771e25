#!/bin/sh
# Two projects with images of a registry, one by its digest. The application uses the network of the other's container.
set -eu
cat >/root/publish <<END
set -e
printf 'FROM base\nRUN echo %s >/version\n' "\$1" | docker build --tag ${registry:?}/app --tag "$registry/app:\$1" -
docker push $registry/app
END
sh /root/publish 0
pinned=$(docker inspect --format '{{index .RepoDigests 0}}' "$registry/app")
sh /root/publish 1
mkdir /srv/vpn /srv/app
cd /srv/vpn
echo "services: {vpn: {image: '$pinned', container_name: vpn, restart: always, init: true, command: httpd -f -p 81, ports: ['10.77.0.1:8080:80']}}" >compose.yaml
docker compose up --detach
cd /srv/app
echo "services: {app: {image: '$registry/app', init: true, command: httpd -f, network_mode: 'container:vpn'}}" >compose.yaml
docker compose up --detach
