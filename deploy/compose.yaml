# A three-member cluster without TLS, for clients on this machine. See docs/operations/deploy.md.
#   docker compose -f deploy/compose.yaml up --detach --wait
name: metastore

x-member: &member
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  restart: unless-stopped
  stop_grace_period: 30s
  healthcheck:
    test: [CMD, metastore, healthcheck]
    interval: 10s
    timeout: 10s
    start_period: 1m

x-settings: &settings
  ETCD_DATA_DIR: /data/metastore
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_LISTEN_METRICS_URLS: http://0.0.0.0:2381
  ETCD_INITIAL_CLUSTER: metastore-1=http://metastore-1:2380,metastore-2=http://metastore-2:2380,metastore-3=http://metastore-3:2380
  ETCD_AUTO_COMPACTION_RETENTION: 168h
  # A member whose volume is lost rejoins. A container never starts before its volume is mounted, so a short wait is enough.
  ETCD_AUTO_REPLACE: "true"
  ETCD_AUTO_REPLACE_AFTER: 5s
  # Authentication needs this, or peer certificates. Set it only if no other container or untrusted local user can reach the members' network.
  # ETCD_PEER_PORT_FIREWALLED: "true"

services:
  metastore-1:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: metastore-1
      ETCD_ADVERTISE_CLIENT_URLS: http://metastore-1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://metastore-1:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["data-1:/data"]

  metastore-2:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: metastore-2
      ETCD_ADVERTISE_CLIENT_URLS: http://metastore-2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://metastore-2:2380
    ports: ["127.0.0.1:22379:2379"]
    volumes: ["data-2:/data"]

  metastore-3:
    <<: *member
    environment:
      <<: *settings
      ETCD_NAME: metastore-3
      ETCD_ADVERTISE_CLIENT_URLS: http://metastore-3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://metastore-3:2380
    ports: ["127.0.0.1:32379:2379"]
    volumes: ["data-3:/data"]

volumes:
  data-1:
  data-2:
  data-3:
