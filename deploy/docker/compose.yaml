# A cluster to try: a NATS server, two nimbuses and a supervisor, without users and without TLS. They share one loopback, which nobody
# else reaches, and the volume with the server's key:
#   docker compose -f deploy/docker/compose.yaml up --build -d
#   docker compose -f deploy/docker/compose.yaml exec server askback list
name: askback

x-askback: &askback
  image: askback
  restart: unless-stopped
  user: root # who owns the key, and can run workers as another user

services:
  server:
    <<: *askback
    build:
      context: ../..
      dockerfile: deploy/docker/Dockerfile
    command: ["server", "--dir", "/var/lib/askback/nats"]
    volumes: ["nats:/var/lib/askback", "key:/root/.config/askback"]
  nimbus-1: &nimbus
    <<: *askback
    entrypoint: ["nimbus"]
    command: ["--name", "nimbus-1"]
    network_mode: service:server
    depends_on: [server]
    volumes: ["key:/root/.config/askback"]
  nimbus-2:
    <<: *nimbus
    command: ["--name", "nimbus-2"]
  supervisor:
    <<: *askback
    entrypoint: ["supervisor"]
    command: ["--name", "host-1", "--dir", "/var/lib/askback"]
    network_mode: service:server
    depends_on: [server]
    cap_add: [SYS_PTRACE, SYS_RESOURCE] # workers are limited before their first instruction
    volumes: ["host-1:/var/lib/askback", "key:/root/.config/askback"]

volumes:
  key:
  nats:
  host-1:
