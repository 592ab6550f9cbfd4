# Three members of etcd, as people run them. etcd3 has no volume.
x-member: &member
  image: localhost/etcd
  stop_grace_period: 1m
  environment:
    ETCD_ENABLE_V2: "true"
    ETCD_INITIAL_CLUSTER: etcd1=http://etcd1:2380,etcd2=http://etcd2:2380,etcd3=http://etcd3:2380
    ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
    ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380

services:
  etcd1:
    <<: *member
    container_name: etcd1
    command: etcd -name etcd1 -initial-advertise-peer-urls http://etcd1:2380 -advertise-client-urls http://etcd1:2379
    ports: ["12379:2379"]
    volumes: ["etcd1:/var/lib/etcd"]
  etcd2:
    <<: *member
    container_name: etcd2
    command: etcd -name etcd2 -initial-advertise-peer-urls http://etcd2:2380 -advertise-client-urls http://etcd2:2379
    ports: ["22379:2379"]
    volumes: ["etcd2:/var/lib/etcd"]
  etcd3:
    <<: *member
    container_name: etcd3
    command: etcd -name etcd3 -initial-advertise-peer-urls http://etcd3:2380 -advertise-client-urls http://etcd3:2379
    ports: ["32379:2379"]

volumes:
  etcd1:
  etcd2:
