# Three nodes on this machine, to try a cluster: 127.0.0.1:8848, 8858 and 8868.
#
#   openssl rand -hex 32 > cluster-secret
#   docker compose up --build
#
# The nodes also run a replicated cache. Any Redis client reaches it through HAProxy: at 127.0.0.1:6379, or at
# redis:6379 in the network of these containers.
#
# In production, run each node on a machine of its own.
name: trine

x-node: &node
  build: .
  image: trine
  command: [server, --join, n1, --join, n2, --join, n3, --expect, "3"]
  environment:
    TRINE_CLUSTER_SECRET_FILE: /run/secrets/cluster-secret
    TRINE_CACHE_CLUSTER: single
    TRINE_CACHE_REPLICAS: "1"
    TRINE_LISTEN_REDIS_PRIMARY: "[::]:6380"
  secrets: [cluster-secret]
  restart: on-failure
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges:true]
  stop_grace_period: 30s
  healthcheck:
    test: [CMD, /usr/bin/trine, health, --timeout, 2s]
    interval: 10s
    timeout: 3s
    start_period: 30s

services:
  n1:
    <<: *node
    hostname: n1
    ports: ["127.0.0.1:8848:8848", "127.0.0.1:9848:9848"]
    volumes: ["n1:/var/lib/trine"]
  n2:
    <<: *node
    hostname: n2
    ports: ["127.0.0.1:8858:8848", "127.0.0.1:9858:9848"]
    volumes: ["n2:/var/lib/trine"]
  n3:
    <<: *node
    hostname: n3
    ports: ["127.0.0.1:8868:8848", "127.0.0.1:9868:9848"]
    volumes: ["n3:/var/lib/trine"]
  redis:
    image: haproxy:3.2-alpine
    environment: { FOLLOW_DNS: "yes" }
    ports: ["127.0.0.1:6379:6379"]
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]
    restart: on-failure
    read_only: true
    cap_drop: [ALL]
    security_opt: [no-new-privileges:true]

volumes:
  n1:
  n2:
  n3:

secrets:
  cluster-secret:
    file: ./cluster-secret
