# The image is empty. The programs are those of the node, and of conda-forge in $PROGRAMS.
x-program: &program
  image: empty
  network_mode: host
  user: postgres
  environment: {HOME: /data/gitea, USER: postgres, GITEA_WORK_DIR: /data/gitea}
  volumes: ["/usr:/usr:ro", "${PROGRAMS}:${PROGRAMS}:ro", "./data:/data"]

services:
  mongodb:
    <<: *program
    command: ${PROGRAMS}/bin/mongod --quiet --bind_ip_all --nounixsocket --dbpath /data/mongodb
  gitea:
    <<: *program
    command: ${PROGRAMS}/bin/gitea web
  prometheus:
    <<: *program
    command: ${PROGRAMS}/bin/prometheus --config.file /data/prometheus.yml --storage.tsdb.path /data/prometheus
  postgresql:
    <<: *program
    command: /usr/lib/postgresql/15/bin/postgres -D /data/postgresql -h 0.0.0.0 -p 5433 -k /tmp
    stop_signal: SIGINT
