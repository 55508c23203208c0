extension ClientKeys {
    /// Keys of the producer.
    static let producerOnly: [ConfigDefinition] = [
        implemented(
            "acks", .string, "all", .oneOf(["all", "-1", "0", "1"]), .medium, .readOnly,
            "Acknowledgement that a record needs to count as written."),
        implemented(
            "batch.size", .int, "16384", .atLeast(0), .medium, .readOnly,
            "Size in bytes at which a batch is sent."),
        implemented(
            "buffer.memory", .long, "33554432", .atLeast(0), .medium, .readOnly,
            "Maximum bytes of buffered records."),
        irrelevant(
            "buffer.memory.allocation.strategy", .string, "full",
            .oneOfIgnoringCase(["FULL", "INCREMENTAL"]), .medium, .readOnly,
            "How the Java producer allocates the memory of a batch."),
        irrelevant(
            "client.rack", .string, "", .any, .medium, .readOnly,
            "Rack of the producer, for `partitioner.rack.aware`."),
        implemented(
            "compression.gzip.level", .int, "-1", .gzipLevel, .medium, .readOnly,
            "Compression level used when `compression.type` is gzip."),
        implemented(
            "compression.lz4.level", .int, "9", .between(1, 17), .medium, .readOnly,
            "Compression level used when `compression.type` is lz4."),
        implemented(
            "compression.type", .string, "none", .oneOf(["none", "gzip", "snappy", "lz4", "zstd"]),
            .medium, .readOnly,
            "Compression codec of batches."),
        implemented(
            "compression.zstd.level", .int, "3", .between(-131072, 22), .medium, .readOnly,
            "Compression level used when `compression.type` is zstd."),
        implemented(
            "delivery.timeout.ms", .int, "120000", .atLeast(0), .medium, .readOnly,
            "Milliseconds after which a record fails, including retries."),
        implemented(
            "enable.idempotence", .boolean, "true", .any, .medium, .readOnly,
            "Prevents retries from duplicating or reordering records."),
        irrelevant(
            "key.serializer", .class, nil, .any, .medium, .readOnly,
            "Class that serializes keys. The client sends the bytes that it is given."),
        implemented(
            "linger.ms", .long, "5", .atLeast(0), .medium, .readOnly,
            "Milliseconds that a batch waits to fill up."),
        implemented(
            "max.block.ms", .long, "60000", .atLeast(0), .medium, .readOnly,
            "Milliseconds that a send waits for buffer space or metadata."),
        implemented(
            "max.in.flight.requests.per.connection", .int, "5", .atLeast(1), .medium, .readOnly,
            "Maximum number of requests in flight on one connection."),
        implemented(
            "max.request.size", .int, "1048576", .atLeast(0), .medium, .readOnly,
            "Maximum size in bytes of a request."),
        implemented(
            "metadata.max.idle.ms", .long, "300000", .atLeast(5000), .medium, .readOnly,
            "Milliseconds without a record after which a topic's metadata is dropped."),
        irrelevant(
            "partitioner.adaptive.partitioning.enable", .boolean, "true", .any, .medium, .readOnly,
            "Sends more records without a key to faster brokers. The client always does."),
        irrelevant(
            "partitioner.availability.timeout.ms", .long, "0", .atLeast(0), .medium, .readOnly,
            "Milliseconds after which records without a key avoid an unresponsive broker."),
        unsupported(
            "partitioner.class", .class, nil, .any, .medium, .readOnly,
            "Class that chooses the partition of a record.",
            instead: "Set each record's partition, `partitioner.ignore.keys` or `partitioner`",
            accepts: ["org.apache.kafka.clients.producer.internals.DefaultPartitioner"]),
        implemented(
            "partitioner.ignore.keys", .boolean, "false", .any, .medium, .readOnly,
            "Partitions records with a key like those without one."),
        irrelevant(
            "partitioner.rack.aware", .boolean, "false", .any, .medium, .readOnly,
            "Prefers leaders in the producer's rack for records without a key."),
        implemented(
            "receive.buffer.bytes", .int, "32768", .atLeast(-1), .medium, .readOnly,
            "Socket receive buffer in bytes; -1 uses the operating system's default."),
        implemented(
            "retries", .int, "2147483647", .atLeast(0), .medium, .readOnly,
            "Maximum number of retries of a batch."),
        implemented(
            "transaction.timeout.ms", .int, "60000", .any, .medium, .readOnly,
            "Milliseconds after which the coordinator aborts an open transaction."),
        unsupported(
            "transaction.two.phase.commit.enable", .boolean, "false", .any, .medium, .readOnly,
            "Lets an external coordinator complete transactions (KIP-939).",
            instead: "Commit or abort each transaction with the producer"),
        implemented(
            "transactional.id", .string, nil, .nonEmptyString, .medium, .readOnly,
            "Makes the producer transactional, and fences earlier producers with this ID."),
        irrelevant(
            "value.serializer", .class, nil, .any, .medium, .readOnly,
            "Class that serializes values. The client sends the bytes that it is given."),
    ]

    /// Keys of the consumer.
    static let consumerOnly: [ConfigDefinition] = [
        implemented(
            "allow.auto.create.topics", .boolean, "true", .any, .medium, .readOnly,
            "Lets a subscription create its topics."),
        implemented(
            "auto.commit.interval.ms", .int, "5000", .atLeast(0), .medium, .readOnly,
            "Milliseconds between automatic commits."),
        implemented(
            "auto.offset.reset", .string, "latest", .any, .medium, .readOnly,
            "Start without a valid offset: `earliest`, `latest`, `none`, or `by_duration:` "
                + "followed by an ISO 8601 duration."),
        implemented(
            "check.crcs", .boolean, "true", .any, .medium, .readOnly,
            "Verifies the checksum of each batch."),
        implemented(
            "client.rack", .string, "", .any, .medium, .readOnly,
            "Rack of the consumer, for fetching from the closest replica."),
        implemented(
            "default.api.timeout.ms", .int, "60000", .atLeast(0), .medium, .readOnly,
            "Timeout of a call in milliseconds, including retries."),
        implemented(
            "enable.auto.commit", .boolean, "true", .any, .medium, .readOnly,
            "Commits positions periodically."),
        implemented(
            "exclude.internal.topics", .boolean, "true", .any, .medium, .readOnly,
            "Keeps a pattern subscription from matching internal topics."),
        implemented(
            "fetch.max.bytes", .int, "52428800", .atLeast(0), .medium, .readOnly,
            "Maximum bytes in a fetch response."),
        implemented(
            "fetch.max.wait.ms", .int, "500", .atLeast(0), .medium, .readOnly,
            "Milliseconds that a broker waits for `fetch.min.bytes`."),
        implemented(
            "fetch.min.bytes", .int, "1", .atLeast(0), .medium, .readOnly,
            "Bytes that a broker waits for before it responds to a fetch."),
        implemented(
            "group.id", .string, nil, .any, .medium, .readOnly,
            "Group that the consumer joins and commits to."),
        implemented(
            "group.instance.id", .string, nil, .nonEmptyString, .medium, .readOnly,
            "Makes the consumer a static member (KIP-345)."),
        implemented(
            "group.protocol", .string, "classic", .oneOfIgnoringCase(["CLASSIC", "CONSUMER"]),
            .medium, .readOnly,
            "Rebalance protocol of the group."),
        implemented(
            "group.remote.assignor", .string, nil, .any, .medium, .readOnly,
            "Server-side assignor, for the `consumer` protocol."),
        implemented(
            "heartbeat.interval.ms", .int, "3000", .any, .medium, .readOnly,
            "Milliseconds between heartbeats, for the `classic` protocol."),
        irrelevant(
            "internal.throw.on.fetch.stable.offset.unsupported", .boolean, "false", .any, .medium,
            .readOnly,
            "Fails on brokers before Kafka 2.5, which cannot return stable offsets."),
        implemented(
            "isolation.level", .string, "read_uncommitted",
            .oneOf(["read_committed", "read_uncommitted"]), .medium, .readOnly,
            "Whether records of open and aborted transactions are delivered."),
        irrelevant(
            "key.deserializer", .class, nil, .any, .medium, .readOnly,
            "Class that deserializes keys. The client returns their bytes."),
        implemented(
            "max.partition.fetch.bytes", .int, "1048576", .atLeast(0), .medium, .readOnly,
            "Maximum bytes per partition in a fetch response."),
        implemented(
            "max.poll.interval.ms", .int, "300000", .atLeast(1), .medium, .readOnly,
            "Milliseconds that a rebalance waits for the member. Unlike in Java, a stalled "
                + "consumer leaves its group after this time only if the key is set."),
        irrelevant(
            "max.poll.records", .int, "500", .atLeast(1), .medium, .readOnly,
            "Maximum number of records per poll. The client delivers single records or whole "
                + "batches; a Connect sink task uses the key as its write size, and a share "
                + "consumer as the limit of the records that it requests or buffers."),
        implemented(
            "partition.assignment.strategy", .list, "range,cooperative-sticky", .any, .medium,
            .readOnly,
            "Assignors of the `classic` protocol: names, or Kafka's classes."),
        implemented(
            "receive.buffer.bytes", .int, "65536", .atLeast(-1), .medium, .readOnly,
            "Socket receive buffer in bytes; -1 uses the operating system's default."),
        implemented(
            "session.timeout.ms", .int, "45000", .any, .medium, .readOnly,
            "Milliseconds without a heartbeat after which a `classic` member is removed."),
        implemented(
            "share.acknowledgement.mode", .string, "implicit", .any, .medium, .readOnly,
            "How a share consumer acknowledges records. `ShareConsumer` defaults to `explicit`; "
                + "other consumers do not use the key."),
        implemented(
            "share.acquire.mode", .string, "BATCH_OPTIMIZED", .any, .medium, .readOnly,
            "How a share consumer acquires records. `ShareConsumer` defaults to `record_limit`; "
                + "other consumers do not use the key."),
        irrelevant(
            "value.deserializer", .class, nil, .any, .medium, .readOnly,
            "Class that deserializes values. The client returns their bytes."),
    ]
}
