extension BrokerConfigs {
    /// Kafka's keys that default to true on a node that sets `martlet.remote.storage`.
    static let impliedByRemoteStore = [
        "remote.log.storage.system.enable", "follower.fetch.last.tiered.offset.enable",
    ]

    /// Martlet's own keys of tiered storage.
    static let remoteStore: [ConfigDefinition] = [
        implemented(
            "martlet.remote.storage", .string, nil, .any, .high, .readOnly,
            "Location of the remote store for tiered storage: `s3://bucket/prefix`, or the path "
                + "of a directory that all nodes share."),
        implemented(
            "martlet.remote.new.topics", .boolean, "false", .any, .medium, .clusterWide,
            "Whether topics that are created without `remote.storage.enable` are tiered."),
        implemented(
            "martlet.remote.upload.interval.ms", .long, "3600000", .atLeast(1), .medium,
            .clusterWide,
            "Maximum milliseconds that records of a tiered topic stay in the active segment "
                + "before it is rolled and uploaded. A topic can override it."),
        implemented(
            "martlet.remote.recovery.point.interval.ms", .long, "-1", .atLeast(-1), .medium,
            .clusterWide,
            "Milliseconds between recovery points, each of which uploads all tiered topics. -1 "
                + "uses the shortest martlet.remote.upload.interval.ms of those topics; 0 takes "
                + "points only on request."),
        implemented(
            "martlet.remote.backup.interval.ms", .long, "60000", .atLeast(1), .low, .readOnly,
            "Minimum milliseconds between uploads of the cluster's metadata, which a restore "
                + "needs. Changes to topics, configs and ACLs wait at most 2 seconds."),
        implemented(
            "martlet.remote.delete.delay.ms", .long, "300000", .atLeast(0), .low, .readOnly,
            "Milliseconds that an object stays in the store after its catalog has dropped it, so "
                + "that reads in flight can finish."),
        implemented(
            "martlet.remote.deleted.topic.retention.ms", .long, "0", .atLeast(0), .medium,
            .clusterWide,
            "Milliseconds that a deleted topic's objects stay in the store, so that it can be "
                + "restored. The active controller's value applies."),
        implemented(
            "martlet.remote.grace.periods", .list, nil, .any, .low, .clusterWide,
            "Grace periods of the last topics that were deleted without a metadata backup, as "
                + "`ID:MILLISECONDS`. Only the controller sets it."
        ).hidden,
        implemented(
            "martlet.remote.resume.enable", .boolean, "true", .any, .low, .clusterWide,
            "Whether a leader that has lost its log continues after the uploaded records, and "
                + "waits for the store to do so. Otherwise it starts at offset 0."),
        implemented(
            "martlet.remote.cache.dir", .string, nil, .nonEmptyString, .low, .readOnly,
            "Directory of the cache of downloaded records. By default, the cache is in the first "
                + "log directory."),
        implemented(
            "martlet.remote.cache.bytes", .long, "1073741824", .atLeast(1_048_576), .medium,
            .readOnly,
            "Maximum size in bytes of the cache of downloaded records."),
        implemented(
            "martlet.remote.read.ahead.bytes", .long, "268435456", .atLeast(0), .low, .readOnly,
            "Maximum bytes that are downloaded ahead of a consumer that reads a partition in "
                + "order."),
        implemented(
            "martlet.remote.source", .string, nil, .any, .low, .readOnly,
            "Location of another cluster's remote store, from which this cluster serves read-only "
                + "topics."),
        implemented(
            "martlet.remote.source.poll.ms", .long, "60000", .atLeast(1), .low, .readOnly,
            "Milliseconds between checks for new records of a read-only partition that is being "
                + "read."),
        implemented(
            "martlet.remote.source.s3.access.key.id", .password, nil, .any, .low, .readOnly,
            "Replaces `martlet.remote.s3.access.key.id` for `martlet.remote.source`."),
        implemented(
            "martlet.remote.source.s3.endpoint", .string, nil, .nonEmptyString, .low, .readOnly,
            "Replaces `martlet.remote.s3.endpoint` for `martlet.remote.source`."),
        implemented(
            "martlet.remote.source.s3.region", .string, nil, .nonEmptyString, .low, .readOnly,
            "Replaces `martlet.remote.s3.region` for `martlet.remote.source`."),
        implemented(
            "martlet.remote.source.s3.secret.access.key", .password, nil, .any, .low, .readOnly,
            "Replaces `martlet.remote.s3.secret.access.key` for `martlet.remote.source`."),
        implemented(
            "martlet.remote.history", .string, nil, .any, .low, .clusterWide,
            "State that the active controller keeps to detect a remote store that is ahead of the "
                + "metadata."
        ).hidden,
        implemented(
            "martlet.remote.owner", .string, nil, .any, .low, .clusterWide,
            "State that the active controller keeps to identify this cluster's objects in the "
                + "remote store."
        ).hidden,
        implemented(
            "martlet.remote.s3.endpoint", .string, nil, .nonEmptyString, .medium, .readOnly,
            "URL of an S3-compatible service. The default is `AWS_ENDPOINT_URL_S3`, "
                + "`AWS_ENDPOINT_URL`, or else Amazon S3."),
        implemented(
            "martlet.remote.s3.region", .string, nil, .nonEmptyString, .medium, .readOnly,
            "Region of the bucket. The default is `AWS_REGION`, `AWS_DEFAULT_REGION`, or else "
                + "us-east-1."),
        implemented(
            "martlet.remote.s3.path.style.access", .boolean, nil, .any, .low, .readOnly,
            "Whether the bucket's name is in the URL's path instead of the host name. The default "
                + "is true if an endpoint is set or the name contains a period."),
        implemented(
            "martlet.remote.s3.access.key.id", .password, nil, .any, .medium, .readOnly,
            "Access key ID. Without it, the default chain of AWS credentials applies."),
        implemented(
            "martlet.remote.s3.secret.access.key", .password, nil, .any, .medium, .readOnly,
            "Secret access key for `martlet.remote.s3.access.key.id`."),
        implemented(
            "martlet.remote.s3.ca.location", .string, nil, .nonEmptyString, .low, .readOnly,
            "Path of a PEM file with the certificate authorities of the endpoint. The default is "
                + "the system's."),
        implemented(
            "martlet.remote.s3.sse", .string, "none", .oneOf(["none", "AES256", "aws:kms"]), .low,
            .readOnly,
            "Server-side encryption of new objects; `none` leaves it to the bucket's settings."),
        implemented(
            "martlet.remote.s3.sse.kms.key.id", .string, nil, .nonEmptyString, .low, .readOnly,
            "KMS key for `martlet.remote.s3.sse=aws:kms`."),
        implemented(
            "martlet.remote.s3.checksum", .string, "crc32c", .oneOf(["crc32c", "md5", "none"]),
            .low, .readOnly,
            "Checksum that the store verifies for each upload. The default is `md5` for Google "
                + "Cloud Storage."),
        implemented(
            "martlet.remote.s3.timeout.ms", .long, "30000", .atLeast(1), .low, .readOnly,
            "Milliseconds without progress after which a request to the store fails. If it is set, "
                + "startup waits this long for the store instead of 5 seconds."),
    ]
}
