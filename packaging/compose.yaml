# Three nodes of one cluster, each broker and controller, on one machine:
#
#   docker load --input martlet-VERSION-image.tar    # prints the image's name
#   MARTLET_IMAGE=martlet:VERSION docker compose --file compose.yaml up
#
# Programs on this machine connect to localhost:9092,localhost:9192,localhost:9292, other containers
# to node-1:19092. `docker compose down` keeps the records, `down --volumes` deletes them.

x-node: &node
  image: ${MARTLET_IMAGE:-martlet}
  restart: on-failure
  # A stop hands leadership over first.
  stop_grace_period: 90s

x-cluster: &cluster
  CLUSTER_ID: bWFydGxldC1jbHVzdGVyMQ
  MARTLET_CONTROLLER_QUORUM_VOTERS: 1@node-1:9093,2@node-2:9093,3@node-3:9093
  MARTLET_LISTENERS: PLAINTEXT://:19092,HOST://:9092,CONTROLLER://:9093
  MARTLET_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
  MARTLET_DEFAULT_REPLICATION_FACTOR: 3
  MARTLET_MIN_INSYNC_REPLICAS: 2
  MARTLET_OFFSETS_TOPIC_REPLICATION_FACTOR: 3
  MARTLET_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 3
  MARTLET_TRANSACTION_STATE_LOG_MIN_ISR: 2

services:
  node-1:
    <<: *node
    environment:
      <<: *cluster
      MARTLET_NODE_ID: 1
      MARTLET_ADVERTISED_LISTENERS: PLAINTEXT://node-1:19092,HOST://localhost:9092,CONTROLLER://node-1:9093
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["node-1:/var/lib/martlet"]
  node-2:
    <<: *node
    environment:
      <<: *cluster
      MARTLET_NODE_ID: 2
      MARTLET_ADVERTISED_LISTENERS: PLAINTEXT://node-2:19092,HOST://localhost:9192,CONTROLLER://node-2:9093
    ports: ["127.0.0.1:9192:9092"]
    volumes: ["node-2:/var/lib/martlet"]
  node-3:
    <<: *node
    environment:
      <<: *cluster
      MARTLET_NODE_ID: 3
      MARTLET_ADVERTISED_LISTENERS: PLAINTEXT://node-3:19092,HOST://localhost:9292,CONTROLLER://node-3:9093
    ports: ["127.0.0.1:9292:9092"]
    volumes: ["node-3:/var/lib/martlet"]

volumes:
  node-1:
  node-2:
  node-3:
