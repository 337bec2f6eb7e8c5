# A cluster of three nodes. Clients on this machine reach it at localhost:19092, localhost:19093 and localhost:19094.
# Containers in its network reach it at chronik-1:9092, chronik-2:9092 and chronik-3:9092.
#
# DANGER: this cluster has no logins. Everybody who reaches one of its ports can read all records, and remove brokers. So publish the ports
# on 127.0.0.1 only, and let only containers that you trust into its network.
name: chronik

x-node: &node
  image: chronik
  pull_policy: never # chronik-1 builds the image for all nodes.
  restart: unless-stopped
  stop_grace_period: 30s
  # For `up --wait` and `condition: service_healthy`. The image has the same check, but Podman's builds drop it.
  healthcheck: { test: [CMD, bash, /opt/chronik/health], interval: 5s, timeout: 5s, start_period: 2m }

services:
  chronik-1:
    <<: *node
    build:
      context: ../..
      dockerfile: deploy/compose/Dockerfile
    hostname: chronik-1
    ports: ["127.0.0.1:19092:19092", "127.0.0.1:19292:19292"]
    volumes: ["chronik-1:/data"]
    command:
      - --node-id=1
      - --kafka=0.0.0.0:19092
      - --kafka=CONTAINERS://0.0.0.0:9092
      - --advertise=localhost:19092,CONTAINERS://chronik-1:9092
      - --set
      - chronik.broker.listener.security.protocol.map=CONTAINERS:PLAINTEXT
      - --http=0.0.0.0:19292
      - --akka=chronik-1:19192
      - --seed=chronik-1:19192
      - --seed=chronik-2:19192
      - --seed=chronik-3:19192
      - --bootstrap-expect=3

  chronik-2:
    <<: *node
    hostname: chronik-2
    ports: ["127.0.0.1:19093:19093", "127.0.0.1:19293:19293"]
    volumes: ["chronik-2:/data"]
    command:
      - --node-id=2
      - --kafka=0.0.0.0:19093
      - --kafka=CONTAINERS://0.0.0.0:9092
      - --advertise=localhost:19093,CONTAINERS://chronik-2:9092
      - --set
      - chronik.broker.listener.security.protocol.map=CONTAINERS:PLAINTEXT
      - --http=0.0.0.0:19293
      - --akka=chronik-2:19192
      - --seed=chronik-1:19192
      - --seed=chronik-2:19192
      - --seed=chronik-3:19192
      - --bootstrap-expect=3

  chronik-3:
    <<: *node
    hostname: chronik-3
    ports: ["127.0.0.1:19094:19094", "127.0.0.1:19294:19294"]
    volumes: ["chronik-3:/data"]
    command:
      - --node-id=3
      - --kafka=0.0.0.0:19094
      - --kafka=CONTAINERS://0.0.0.0:9092
      - --advertise=localhost:19094,CONTAINERS://chronik-3:9092
      - --set
      - chronik.broker.listener.security.protocol.map=CONTAINERS:PLAINTEXT
      - --http=0.0.0.0:19294
      - --akka=chronik-3:19192
      - --seed=chronik-1:19192
      - --seed=chronik-2:19192
      - --seed=chronik-3:19192
      - --bootstrap-expect=3

volumes:
  chronik-1:
  chronik-2:
  chronik-3:
