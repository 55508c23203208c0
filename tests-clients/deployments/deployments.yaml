# Deployments for test_deployments.py and tests-packages/test_other_images.py. All values are strings.
#
# image            the image whose variables these are; without one, Kafka's scripts run `file`
# environment      the variables of all nodes
# file             the entries of server.properties, which an image reads from its mount point
# nodes            the `environment` and `file` of each node, if there are several
# files            JAAS files and store passwords, by path
# stores           key stores and trust stores ("trust" in the path), which the tests generate with `store-password`
# users            the credentials to try; `scram` lists the mechanisms for which the tests create them
# healthcheck      a command that must succeed in the container
# source, licence  optional: the origin of settings from elsewhere

apache-plaintext:
  image: apache/kafka
  environment:
    CLUSTER_ID: bWFydGxldC1wbGFpbi0wMQ
    KAFKA_PROCESS_ROLES: controller,broker
    KAFKA_NODE_ID: '17'
    KAFKA_LISTENERS: APPS://:7410,MESH://:7411,QUORUM://:7412
    KAFKA_ADVERTISED_LISTENERS: APPS://localhost:7410,MESH://heron:7411
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: APPS:PLAINTEXT,MESH:PLAINTEXT,QUORUM:PLAINTEXT
    KAFKA_INTER_BROKER_LISTENER_NAME: MESH
    KAFKA_CONTROLLER_LISTENER_NAMES: QUORUM
    KAFKA_CONTROLLER_QUORUM_VOTERS: 17@heron:7412
    KAFKA_NUM_PARTITIONS: '4'
  healthcheck: /opt/kafka/bin/kafka-topics.sh --bootstrap-server localhost:7410 --list

# The variable for super.users overrides the file's entry. The health check does not read the file, and uses port 9092.
apache-mounted-file:
  image: apache/kafka
  environment:
    KAFKA_SUPER_USERS: User:ANONYMOUS;User:wren
  file:
    process.roles: broker,controller
    node.id: '23'
    listeners: DESK://:9092,MESH://:7421,QUORUM://:7422
    advertised.listeners: DESK://localhost:9092,MESH://egret:7421
    listener.security.protocol.map: DESK:SASL_PLAINTEXT,MESH:PLAINTEXT,QUORUM:PLAINTEXT
    inter.broker.listener.name: MESH
    controller.listener.names: QUORUM
    controller.quorum.voters: 23@egret:7422
    log.dirs: /var/lib/kafka/data
    listener.name.desk.sasl.enabled.mechanisms: PLAIN
    listener.name.desk.plain.sasl.jaas.config: >-
      org.apache.kafka.common.security.plain.PlainLoginModule required user_wren="hedge-41" user_rook="elm-42";
    authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
    super.users: User:ANONYMOUS;User:rook
  users: {wren: hedge-41, rook: elm-42}

# One listener overrides the node's requirement of a client certificate.
apache-client-certificates:
  image: apache/kafka
  environment:
    KAFKA_PROCESS_ROLES: broker,controller
    KAFKA_NODE_ID: '31'
    KAFKA_LISTENERS: STRICT_SSL://:7430,LOBBY://:7431,QUORUM://:7432
    KAFKA_ADVERTISED_LISTENERS: STRICT_SSL://crane:7430,LOBBY://localhost:7431
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: STRICT_SSL:SSL,LOBBY:SSL,QUORUM:SSL
    KAFKA_INTER_BROKER_LISTENER_NAME: STRICT_SSL
    KAFKA_CONTROLLER_LISTENER_NAMES: QUORUM
    KAFKA_CONTROLLER_QUORUM_VOTERS: 31@crane:7432
    KAFKA_SSL_CLIENT_AUTH: required
    KAFKA_LISTENER_NAME_LOBBY_SSL_CLIENT_AUTH: none
    KAFKA_SSL_KEYSTORE_FILENAME: crane.jks
    KAFKA_SSL_KEYSTORE_CREDENTIALS: crane.secret
    KAFKA_SSL_KEY_CREDENTIALS: crane.secret
    KAFKA_SSL_TRUSTSTORE_FILENAME: trusted.jks
    KAFKA_SSL_TRUSTSTORE_CREDENTIALS: trusted.secret
  files:
    /etc/kafka/secrets/crane.secret: marsh-reed-7
    /etc/kafka/secrets/trusted.secret: marsh-reed-7
  stores: [/etc/kafka/secrets/crane.jks, /etc/kafka/secrets/trusted.jks]
  store-password: marsh-reed-7

confluent-requested-certificates:
  image: confluentinc/cp-kafka
  environment:
    CLUSTER_ID: bWFydGxldC1zdG9yZS0wNA
    KAFKA_PROCESS_ROLES: broker,controller
    KAFKA_NODE_ID: '44'
    KAFKA_LISTENERS: EDGE_SSL://:7440,MESH://:7441,QUORUM://:7442
    KAFKA_ADVERTISED_LISTENERS: EDGE_SSL://localhost:7440,MESH://stork:7441
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: EDGE_SSL:SSL,MESH:PLAINTEXT,QUORUM:PLAINTEXT
    KAFKA_INTER_BROKER_LISTENER_NAME: MESH
    KAFKA_CONTROLLER_LISTENER_NAMES: QUORUM
    KAFKA_CONTROLLER_QUORUM_VOTERS: 44@stork:7442
    KAFKA_SSL_CLIENT_AUTH: requested
    KAFKA_SSL_KEYSTORE_TYPE: PKCS12
    KAFKA_SSL_KEYSTORE_FILENAME: identity.p12
    KAFKA_SSL_KEYSTORE_CREDENTIALS: stores.txt
    KAFKA_SSL_KEY_CREDENTIALS: stores.txt
    KAFKA_SSL_TRUSTSTORE_TYPE: PKCS12
    KAFKA_SSL_TRUSTSTORE_FILENAME: trusted.p12
    KAFKA_SSL_TRUSTSTORE_CREDENTIALS: stores.txt
    KAFKA_SSL_PRINCIPAL_MAPPING_RULES: RULE:.*/certified/
    KAFKA_AUTHORIZER_CLASS_NAME: org.apache.kafka.metadata.authorizer.StandardAuthorizer
    KAFKA_SUPER_USERS: User:ANONYMOUS
  files:
    /etc/kafka/secrets/stores.txt: chimney-nest-3
  stores: [/etc/kafka/secrets/identity.p12, /etc/kafka/secrets/trusted.p12]
  store-password: chimney-nest-3

# The listener QUORUM has its own section in the JAAS file. The user finch exists only for SCRAM.
confluent-jaas-file:
  image: confluentinc/cp-kafka
  environment:
    CLUSTER_ID: bWFydGxldC1sb2dpbi0wNQ
    KAFKA_PROCESS_ROLES: broker,controller
    KAFKA_NODE_ID: '52'
    KAFKA_LISTENERS: TEAMS://:7450,QUORUM://:7452
    KAFKA_ADVERTISED_LISTENERS: TEAMS://ibis:7450
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: TEAMS:SASL_PLAINTEXT,QUORUM:SASL_PLAINTEXT
    KAFKA_INTER_BROKER_LISTENER_NAME: TEAMS
    KAFKA_CONTROLLER_LISTENER_NAMES: QUORUM
    KAFKA_CONTROLLER_QUORUM_VOTERS: 52@ibis:7452
    KAFKA_SASL_ENABLED_MECHANISMS: SCRAM-SHA-512,PLAIN
    KAFKA_LISTENER_NAME_QUORUM_SASL_ENABLED_MECHANISMS: PLAIN
    KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: PLAIN
    KAFKA_SASL_MECHANISM_CONTROLLER_PROTOCOL: PLAIN
    KAFKA_LISTENER_NAME_TEAMS_SCRAM___SHA___512_SASL_JAAS_CONFIG: >-
      org.apache.kafka.common.security.scram.ScramLoginModule required;
    KAFKA_OPTS: -Djava.security.auth.login.config=/etc/kafka/secrets/logins.conf
    KAFKA_AUTHORIZER_CLASS_NAME: org.apache.kafka.metadata.authorizer.StandardAuthorizer
    KAFKA_SUPER_USERS: User:ibis;User:voter
  files:
    /etc/kafka/secrets/logins.conf: |
      KafkaServer {
        org.apache.kafka.common.security.plain.PlainLoginModule required
          username="ibis" password="delta-mud-5" user_ibis="delta-mud-5" user_lark="meadow-6";
      };
      quorum.KafkaServer {
        org.apache.kafka.common.security.plain.PlainLoginModule required
          username="voter" password="ballot-8" user_voter="ballot-8";
      };
  users: {ibis: delta-mud-5, lark: meadow-6, finch: thistle-9, voter: ballot-8}
  scram: [SCRAM-SHA-512]

bitnami-sasl:
  image: bitnami/kafka
  environment:
    KAFKA_KRAFT_CLUSTER_ID: bWFydGxldC11c2Vycy0wNg
    KAFKA_CFG_PROCESS_ROLES: broker,controller
    KAFKA_CFG_NODE_ID: '66'
    KAFKA_CFG_LISTENERS: SHOP://:7460,MESH://:7461,QUORUM://:7462
    KAFKA_CFG_ADVERTISED_LISTENERS: SHOP://localhost:7460,MESH://plover:7461
    KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: SHOP:SASL_PLAINTEXT,MESH:SASL_PLAINTEXT,QUORUM:SASL_PLAINTEXT
    KAFKA_CFG_INTER_BROKER_LISTENER_NAME: MESH
    KAFKA_CFG_CONTROLLER_LISTENER_NAMES: QUORUM
    KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 66@plover:7462
    KAFKA_CFG_SASL_ENABLED_MECHANISMS: SCRAM-SHA-256,PLAIN
    KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL: SCRAM-SHA-256
    KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL: PLAIN
    KAFKA_CLIENT_LISTENER_NAME: SHOP
    KAFKA_CLIENT_USERS: orders,refunds
    KAFKA_CLIENT_PASSWORDS: shingle-1,pebble-2
    KAFKA_INTER_BROKER_USER: plover
    KAFKA_INTER_BROKER_PASSWORD: tideline-3
    KAFKA_CONTROLLER_USER: voter
    KAFKA_CONTROLLER_PASSWORD: dune-4
  users: {orders: shingle-1, refunds: pebble-2, plover: tideline-3, voter: dune-4}
  healthcheck: >-
    kafka-topics.sh --bootstrap-server localhost:7460 --list
    --command-config /opt/bitnami/kafka/config/consumer.properties

# The image requires client certificates by default, but that does not apply to a SASL_SSL listener.
bitnami-tls:
  image: bitnami/kafka
  environment:
    KAFKA_CFG_PROCESS_ROLES: broker,controller
    KAFKA_CFG_NODE_ID: '75'
    KAFKA_CFG_LISTENERS: DEVICES://:7470,STAFF://:7471,QUORUM://:7472
    KAFKA_CFG_ADVERTISED_LISTENERS: DEVICES://tern:7470,STAFF://localhost:7471
    KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: DEVICES:SSL,STAFF:SASL_SSL,QUORUM:PLAINTEXT
    KAFKA_CFG_INTER_BROKER_LISTENER_NAME: DEVICES
    KAFKA_CFG_CONTROLLER_LISTENER_NAMES: QUORUM
    KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: 75@tern:7472
    KAFKA_CERTIFICATE_PASSWORD: skerry-wind-2
    KAFKA_CLIENT_USERS: keeper
    KAFKA_CLIENT_PASSWORDS: lantern-5
  stores: [/opt/bitnami/kafka/config/certs/kafka.keystore.jks, /opt/bitnami/kafka/config/certs/kafka.truststore.jks]
  store-password: skerry-wind-2
  users: {keeper: lantern-5}

providers-and-oauth:
  environment:
    OWL_STORE_SECRET: barn-loft-6
    KAFKA_OPTS: -Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=https://login.example/keys
  file:
    process.roles: broker,controller
    node.id: '88'
    listeners: TOKENS://:7480,MESH://:7481,QUORUM://:7482
    advertised.listeners: TOKENS://localhost:7480,MESH://owl:7481
    listener.security.protocol.map: TOKENS:SASL_SSL,MESH:PLAINTEXT,QUORUM:PLAINTEXT
    inter.broker.listener.name: MESH
    controller.listener.names: QUORUM
    controller.quorum.voters: 88@owl:7482
    log.dirs: /var/owl/logs
    config.providers: variables,vault
    config.providers.variables.class: org.apache.kafka.common.config.provider.EnvVarConfigProvider
    config.providers.vault.class: org.apache.kafka.common.config.provider.FileConfigProvider
    listener.name.tokens.ssl.keystore.type: PKCS12
    listener.name.tokens.ssl.keystore.location: /etc/owl/identity.p12
    listener.name.tokens.ssl.keystore.password: ${variables:OWL_STORE_SECRET}
    listener.name.tokens.sasl.enabled.mechanisms: OAUTHBEARER
    listener.name.tokens.oauthbearer.sasl.jaas.config: >-
      org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;
    listener.name.tokens.oauthbearer.sasl.server.callback.handler.class: >-
      org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler
    sasl.oauthbearer.jwks.endpoint.url: https://login.example/keys
    sasl.oauthbearer.expected.issuer: https://login.example/realms/kafka
    sasl.oauthbearer.expected.audience: ledger,account
    authorizer.class.name: org.apache.kafka.metadata.authorizer.StandardAuthorizer
    super.users: ${vault:/etc/owl/access.properties:operators}
  files:
    /etc/owl/access.properties: operators=User:ANONYMOUS;User:admin
  stores: [/etc/owl/identity.p12]
  store-password: barn-loft-6

apache-cluster:
  image: apache/kafka
  environment:
    CLUSTER_ID: bWFydGxldC1mbG9jay0wOQ
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: FLOCK:SASL_PLAINTEXT,QUORUM:SASL_PLAINTEXT
    KAFKA_INTER_BROKER_LISTENER_NAME: FLOCK
    KAFKA_CONTROLLER_LISTENER_NAMES: QUORUM
    KAFKA_CONTROLLER_QUORUM_VOTERS: 90@gander:7492
    KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL: SCRAM-SHA-256
    KAFKA_SASL_MECHANISM_CONTROLLER_PROTOCOL: PLAIN
    KAFKA_SASL_ENABLED_MECHANISMS: SCRAM-SHA-256
    KAFKA_LISTENER_NAME_QUORUM_SASL_ENABLED_MECHANISMS: PLAIN
    KAFKA_LISTENER_NAME_QUORUM_PLAIN_SASL_JAAS_CONFIG: >-
      org.apache.kafka.common.security.plain.PlainLoginModule required
      username="goose" password="skein-12" user_goose="skein-12";
    KAFKA_LISTENER_NAME_FLOCK_SCRAM___SHA___256_SASL_JAAS_CONFIG: >-
      org.apache.kafka.common.security.scram.ScramLoginModule required username="goose" password="skein-12";
  nodes:
  - environment: {KAFKA_NODE_ID: '90', KAFKA_PROCESS_ROLES: controller, KAFKA_LISTENERS: 'QUORUM://:7492'}
  - environment: {KAFKA_NODE_ID: '91', KAFKA_PROCESS_ROLES: broker, KAFKA_ADVERTISED_LISTENERS: 'FLOCK://brent:7490'}
  - environment: {KAFKA_NODE_ID: '92', KAFKA_PROCESS_ROLES: broker, KAFKA_ADVERTISED_LISTENERS: 'FLOCK://greylag:7490'}
  users: {goose: skein-12, teal: pond-13}
  scram: [SCRAM-SHA-256]
