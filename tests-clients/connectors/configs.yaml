# The cases of test_published_configs.py. Each `config` is merged into the `common` keys of its connector.
# The test replaces hosts, ports and database passwords with those of its own servers.
# The unquoted numbers and Booleans are deliberate: users also send those JSON types.

postgres-source:
  # The test runs `sql`, and then waits for a record in `topic`.
  common:
    connector.class: io.debezium.connector.postgresql.PostgresConnector
    tasks.max: "1"
    database.hostname: database.invalid
    database.port: "5432"
    database.password: replaced
    database.user: postgres
    database.dbname: postgres
  cases:
    keys-of-debezium-1:
      sql: CREATE SCHEMA lake; CREATE TABLE lake.grebes AS SELECT 1 AS id, 0.95::numeric(4, 2) AS weight
      topic: census.lake.grebes
      config:
        database.server.name: census
        schema.whitelist: lake
        table.whitelist: lake.coots,lake.grebes
        decimal.handling.mode: string
        key.converter: &json org.apache.kafka.connect.json.JsonConverter
        key.converter.schemas.enable: "false"
        value.converter: *json
        value.converter.schemas.enable: "false"
    keys-of-other-systems:
      sql: CREATE TABLE terns (id int PRIMARY KEY); INSERT INTO terns VALUES (1)
      topic: coast.public.terns
      config:
        topic.prefix: coast
        database.server.id: "12"
        database.history.kafka.bootstrap.servers: unused
        database.history.kafka.topic: coast-history
        schema.history.internal.kafka.bootstrap.servers: unused
        schema.history.internal.kafka.topic: coast-history
        internal.advanced.metrics.enable: "true"
        wal_level: logical
    named-slot-and-odd-user:
      sql: CREATE SCHEMA moor; CREATE TABLE moor.red_grouse (id int PRIMARY KEY); INSERT INTO moor.red_grouse VALUES (1)
      topic: survey.moor.red_grouse
      config:
        name: moor-survey
        topic.prefix: survey
        database.dbname: uplands
        database.user: "{ringer}"
        plugin.name: pgoutput
        slot.name: moor_slot
        slot.failover: "true"
        publication.name: moor_tables
        schema.include.list: moor
        table.include.list: moor.curlews, .*_grouse
        poll.interval.ms: "50"
    flat-avro-rows:
      sql: CREATE TABLE swifts (id int PRIMARY KEY, name text, span numeric(5, 1)); INSERT INTO swifts VALUES (1, 'alpine', 57.5)
      topic: roofs.public.swifts
      config:
        topic.prefix: roofs
        database.dbname: town
        database.user: user
        transforms: flat
        transforms.flat.type: io.debezium.transforms.ExtractNewRecordState
        transforms.flat.add.fields: table
        key.converter: &avro io.confluent.connect.avro.AvroConverter
        key.converter.schema.registry.url: &registry http://registry.invalid
        value.converter: *avro
        value.converter.schema.registry.url: *registry
    outbox:
      sql: >
        CREATE TABLE reports (id uuid PRIMARY KEY, aggregatetype text, aggregateid text, type text, payload text, seen timestamp);
        INSERT INTO reports VALUES (gen_random_uuid(), 'Heron', '3', 'Ringed', '{}', now())
      topic: reports-Heron
      config:
        topic.prefix: station
        table.include.list: public.reports
        tombstones.on.delete: "false"
        transforms: route
        transforms.route.type: io.debezium.transforms.outbox.EventRouter
        transforms.route.route.topic.replacement: reports-${routedByValue}
        transforms.route.table.field.event.timestamp: seen

jdbc-sink:
  common:
    connector.class: io.confluent.connect.jdbc.JdbcSinkConnector
    tasks.max: "1"
  cases:
    credentials-in-the-url:
      config:
        topics: Garden_Visits
        connection.url: jdbc:postgresql://database.invalid/postgres?ssl=false&user=counter&password=replaced
        auto.create: "true"
    existing-table-with-a-reserved-name:
      sql: CREATE TABLE "order" (userid int PRIMARY KEY, id int, name text)
      config:
        topics: taxa.public.bird-orders
        connection.url: jdbc:postgresql://database.invalid:5432/taxa?user=curator&password=replaced
        table.name.format: order
        insert.mode: insert
        pk.mode: record_value
        pk.fields: userid
    upserts-with-the-old-transform-name:
      config:
        topics: feeders
        connection.url: jdbc:postgresql://database.invalid/taxa?user=curator&password=replaced
        auto.create: "true"
        insert.mode: upsert
        pk.mode: record_value
        pk.fields: id,userid
        transforms: flat
        transforms.flat.type: io.debezium.transforms.UnwrapFromEnvelope
    deletes-and-a-slash-in-the-database-name:
      config:
        name: nest-boxes
        topics: boxes
        connection.url: jdbc:postgresql://database.invalid:5432/north-wood/spring
        connection.user: forester
        connection.password: replaced
        dialect.name: PostgreSqlDatabaseDialect
        auto.create: "true"
        insert.mode: upsert
        delete.enabled: "true"
        pk.mode: record_key
        transforms: flat
        transforms.flat.type: io.debezium.transforms.ExtractNewRecordState
        transforms.flat.drop.tombstones: "false"

elasticsearch-sink:
  # The test waits for a document in `index`.
  common:
    connector.class: io.confluent.connect.elasticsearch.ElasticsearchSinkConnector
    connection.url: http://search.invalid
    type.name: bird
  cases:
    ids-from-change-events:
      index: marsh.public.rails
      config:
        name: rail-search
        topics: marsh.public.rails
        key.ignore: "false"
        schema.ignore: "false"
        behavior.on.null.values: delete
        transforms: flat,id
        transforms.flat.type: io.debezium.transforms.ExtractNewRecordState
        transforms.id.type: org.apache.kafka.connect.transforms.ExtractField$Key
        transforms.id.field: id
    settings-by-topic:
      index: chorus
      config:
        topics: dawn-calls
        tasks.max: 2
        topic.index.map: dawn-calls:chorus
        topic.key.ignore: dawn-calls
        topic.schema.ignore: dawn-calls
        key.converter: *json
        key.converter.schemas.enable: "true"
        value.converter: *json
        value.converter.schemas.enable: "true"
    no-schemas-and-leftover-keys:
      index: field-notes
      config:
        topics: field-notes
        key.ignore: true
        schema.ignore: true
        key.converter: &string org.apache.kafka.connect.storage.StringConverter
        value.converter: *json
        value.converter.schemas.enable: "false"
        key.converter.schemas.enable: "false"
        key.converter.schema.registry.url: *registry
        value.converter.schema.registry.url: *registry
        consumer.interceptor.classes: io.confluent.monitoring.clients.interceptor.MonitoringConsumerInterceptor

s3-sink:
  common:
    connector.class: io.confluent.connect.s3.S3SinkConnector
    storage.class: io.confluent.connect.s3.storage.S3Storage
    store.url: http://store.invalid
    tasks.max: "1"
  cases:
    default-partitioner:
      config:
        topics: ring_numbers
        s3.bucket.name: rings
        s3.part.size: 6000001
        flush.size: "10000"
        format.class: io.confluent.connect.s3.format.avro.AvroFormat
        schema.compatibility: NONE
    credentials-in-the-config:
      config:
        name: moult-archive
        topics: moults
        s3.bucket.name: feathers
        aws.access.key.id: archivist
        aws.secret.access.key: made-up
        flush.size: "2"
        format.class: io.confluent.connect.s3.format.json.JsonFormat
        partitioner.class: io.confluent.connect.storage.partitioner.DefaultPartitioner
        schema.generator.class: io.confluent.connect.storage.hive.schema.DefaultSchemaGenerator
        schema.compatibility: BACKWARD
    hourly-with-dots-in-names:
      config:
        topics: radar.tracks
        topics.dir: autumn/night.flights
        s3.bucket.name: radar.archive
        s3.part.size: "5242880"
        flush.size: "50"
        key.converter: *string
        format.class: io.confluent.connect.s3.format.avro.AvroFormat
        partitioner.class: io.confluent.connect.storage.partitioner.HourlyPartitioner
        partition.duration.ms: "600000"
        rotate.schedule.interval.ms: "15000"
        locale: en
        timezone: Europe/Helsinki
    paths-from-record-times:
      config:
        topics: arrivals
        s3.bucket.name: migration
        s3.region: us-east-1
        flush.size: "1"
        format.class: io.confluent.connect.s3.format.json.JsonFormat
        partitioner.class: io.confluent.connect.storage.partitioner.TimeBasedPartitioner
        timestamp.extractor: Record
        partition.duration.ms: "7200000"
        path.format: "'date'=YYYY-MM-dd/'from'=HH"
        locale: en-US
        timezone: UTC

activemq-source:
  common:
    connector.class: io.confluent.connect.activemq.ActiveMQSourceConnector
    activemq.url: tcp://queues.invalid:61616
    jms.destination.type: queue
  cases:
    license-keys-and-error-handling:
      config:
        jms.destination.name: RARE.SIGHTINGS
        kafka.topic: RareSightings
        confluent.license: ""
        confluent.topic.bootstrap.servers: unused
        confluent.topic.replication.factor: "3"
        confluent.topic.security.protocol: SASL_SSL
        confluent.topic.sasl.mechanism: PLAIN
        confluent.topic.sasl.jaas.config: >-
          org.apache.kafka.common.security.plain.PlainLoginModule required username="wren" password="made-up";
        errors.tolerance: all
        errors.retry.timeout: "45000"
        errors.retry.delay.max.ms: "2000"
        errors.log.enable: true
        errors.log.include.messages: "false"
    credentials-for-queue-and-registry:
      config:
        name: hide-bookings
        tasks.max: "1"
        jms.destination.name: hide.bookings
        kafka.topic: hide-bookings
        activemq.username: wren
        activemq.password: made-up
        key.converter: *avro
        key.converter.schema.registry.url: *registry
        key.converter.basic.auth.credentials.source: USER_INFO
        key.converter.schema.registry.basic.auth.user.info: wren:made-up
        value.converter: *avro
        value.converter.schema.registry.url: *registry
        value.converter.basic.auth.credentials.source: USER_INFO
        value.converter.schema.registry.basic.auth.user.info: wren:made-up
