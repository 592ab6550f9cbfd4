# A cluster of three containers, without TLS or passwords, and therefore published only on this machine:
#
#   docker compose up --build
#   docker compose exec node1 pando set /greeting hello
#
# The members advertise names that only the containers know, so etcd's own v2 client on the host needs --no-sync.
#
# Or one with TLS, authentication and backups, which makes its own certificates (docs/clustering.md):
#
#   docker compose up --build --detach --wait first
#   PANDO_JOIN=$(docker compose exec -T first pando token) docker compose up --build --detach second third
#   docker compose --profile secure down    # without the profile these three go on running
x-member: &member
  build: .
  restart: unless-stopped
  environment: &cluster
    PANDO_INITIAL_CLUSTER: node1=http://node1:2380,node2=http://node2:2380,node3=http://node3:2380
    PANDO_LISTEN_PEER_URLS: http://0.0.0.0:2380

x-secure-member: &secure-member
  build: .
  restart: unless-stopped
  profiles: [secure] # started only by name
  environment: &secure
    PANDO_LISTEN_CLIENT_URLS: https://0.0.0.0:2379
    PANDO_LISTEN_PEER_URLS: https://0.0.0.0:2380

services:
  node1:
    <<: *member
    environment:
      <<: *cluster
      PANDO_NAME: node1
      PANDO_ADVERTISE_CLIENT_URLS: http://node1:2379
      PANDO_INITIAL_ADVERTISE_PEER_URLS: http://node1:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["node1:/data"]
  node2:
    <<: *member
    environment:
      <<: *cluster
      PANDO_NAME: node2
      PANDO_ADVERTISE_CLIENT_URLS: http://node2:2379
      PANDO_INITIAL_ADVERTISE_PEER_URLS: http://node2:2380
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["node2:/data"]
  node3:
    <<: *member
    environment:
      <<: *cluster
      PANDO_NAME: node3
      PANDO_ADVERTISE_CLIENT_URLS: http://node3:2379
      PANDO_INITIAL_ADVERTISE_PEER_URLS: http://node3:2380
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["node3:/data"]

  first:
    <<: *secure-member
    environment:
      <<: *secure
      PANDO_INIT: "true"
      PANDO_NAME: first
      PANDO_ADVERTISE_CLIENT_URLS: https://first:2379
      PANDO_INITIAL_ADVERTISE_PEER_URLS: https://first:2380
    ports: ["2379:2379"]
    volumes: ["first:/data"]
  second:
    <<: *secure-member
    environment:
      <<: *secure
      PANDO_JOIN: ${PANDO_JOIN:-}
      PANDO_NAME: second
      PANDO_ADVERTISE_CLIENT_URLS: https://second:2379
      PANDO_INITIAL_ADVERTISE_PEER_URLS: https://second:2380
    ports: ["22379:2379"]
    volumes: ["second:/data"]
  third:
    <<: *secure-member
    environment:
      <<: *secure
      PANDO_JOIN: ${PANDO_JOIN:-}
      PANDO_NAME: third
      PANDO_ADVERTISE_CLIENT_URLS: https://third:2379
      PANDO_INITIAL_ADVERTISE_PEER_URLS: https://third:2380
    ports: ["32379:2379"]
    volumes: ["third:/data"]

volumes:
  node1:
  node2:
  node3:
  first:
  second:
  third:
