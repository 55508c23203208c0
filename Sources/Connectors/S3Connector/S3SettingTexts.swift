public import MartletConnect

extension S3Settings {
    public static let documentation: [SettingText] =
        storage + formats + avro + rotation + folders + extras

    private static let storage: [SettingText] = [
        .bucketName, .region, .storeURL,
        .init(
            "s3.path.style.access.enabled", default: "true", importance: .low,
            "Whether to use path-style requests, which put the bucket name in the path instead of "
                + "the host name."
        ),
        .acceleration,
        .accessKey,
        .init("aws.secret.access.key", importance: .high, "The AWS secret access key."),
        .credentialsClass,
        .init(
            "s3.part.size", default: "26214400", allowed: .between(5_242_880, 2_147_483_647),
            importance: .high,
            "The part size in bytes for multipart uploads. Smaller files are uploaded in one "
                + "request."
        ),
        .init(
            "s3.ssea.name", allowed: .oneOf(["", "AES256", "aws:kms"]), importance: .low,
            "The server-side encryption algorithm."),
        .init(
            "s3.sse.kms.key.id", importance: .low,
            "The AWS KMS key id for server-side encryption with aws:kms."),
        .init(
            "s3.sse.customer.key", importance: .low,
            "The customer-provided key for server-side encryption with AES256 (SSE-C)."),
        .init(
            "s3.acl.canned", importance: .low,
            "The canned ACL to apply to new objects, such as private."),
        .init(
            "s3.send.digest", default: "false", importance: .low,
            "Whether uploads have a Content-MD5 header, which buckets with Object Lock require."),
        .proxyURL,
        .init("s3.proxy.user", importance: .low, "The username for proxy authentication."),
        .init("s3.proxy.password", importance: .low, "The password for proxy authentication."),
    ]

    private static let formats: [SettingText] = [
        .formatClass,
        .init(
            "s3.compression.type", default: "none", allowed: .oneOfIgnoringCase(["NONE", "GZIP"]),
            importance: .low, "The compression type of JSON and byte array files."),
        .init(
            "s3.compression.level", default: "-1", allowed: .between(-1, 9), importance: .low,
            "The gzip compression level, from 1 to 9; -1 for the default."),
        .init(
            "avro.codec", default: "null", allowed: .oneOf(["null", "deflate", "snappy"]),
            importance: .low,
            "The compression codec of Avro files."),
        .init(
            "parquet.codec", default: "snappy", importance: .low,
            "The compression codec of Parquet files: none, snappy, gzip or zstd."),
        .init(
            "json.decimal.format", default: "BASE64",
            allowed: .oneOfIgnoringCase(["BASE64", "NUMERIC"]),
            "Whether decimals are serialized to JSON as Base64 bytes or as numbers."),
        .init(
            "format.bytearray.extension", default: ".bin", importance: .low,
            "The file name extension for ByteArrayFormat."),
        .init(
            "behavior.on.null.values", default: "fail",
            allowed: .oneOfIgnoringCase(["IGNORE", "FAIL", "WRITE"]), importance: .low,
            "How to handle a record with a null value (a tombstone). With write, its key is stored."
        ),
        .init(
            "report.null.values.to.dlq", default: "true", importance: .low,
            "Whether ignored tombstones are sent to the dead letter queue, if there is one."),
        .init(
            "tombstone.encoded.partition", default: "tombstone", allowed: .nonEmptyString,
            importance: .low, "The directory for the keys and headers of tombstones."),
    ]

    private static let avro: [SettingText] = [
        .init(
            "enhanced.avro.schema.support", default: "true", importance: .low,
            "Whether Avro schemas keep their enums instead of converting them to strings."),
        .init(
            "connect.meta.data", default: "true", importance: .low,
            "Whether Avro schemas have the connect.* properties that restore the Connect schema."),
        .init(
            "allow.optional.map.keys", default: "false", importance: .low,
            "Whether a map with optional string keys is written as a map instead of a list of "
                + "entries."
        ),
        .init(
            "scrub.invalid.names", default: "false", importance: .low,
            "Whether to replace characters that are not valid in Avro names."),
    ]

    private static let rotation: [SettingText] = [
        .init(
            "flush.size", allowed: .atLeast(1), importance: .high,
            "The number of records of a topic partition after which its open files are committed."),
        .init(
            "rotate.interval.ms", default: "-1", importance: .high,
            "The maximum span of record timestamps in a file, in milliseconds. A later record "
                + "causes the open files to be committed."
        ),
        .init(
            "rotate.schedule.interval.ms", default: "-1",
            "The wall-clock interval in milliseconds, counted from midnight, at which files are "
                + "committed. With it, a crash can cause duplicate records."
        ),
        .init(
            "append.late.data", default: "false", importance: .low,
            "Whether late records are written to the current time partition instead of their own."),
        .init(
            "rotate.file.on.partition.change", default: "true", importance: .low,
            "Whether, with rotate.interval.ms, a record for a later time partition causes the open "
                + "files to be committed."
        ),
        .init(
            "partitioner.max.open.files", default: "-1", allowed: .atLeast(-1), importance: .low,
            "The maximum number of directories with open files for each topic partition; -1 for no "
                + "limit."
        ),
        .init(
            "schema.compatibility", default: "NONE",
            allowed: .oneOfIgnoringCase(["NONE", "BACKWARD", "FORWARD", "FULL"]),
            "Which records are converted to the schema of the open file instead of starting a new "
                + "one: those with an older version (BACKWARD, FULL) or a newer one (FORWARD)."
        ),
    ]

    private static let folders: [SettingText] = [
        .topicsDirectory, .directoryDelimiter,
        .init(
            "file.delim", default: "+",
            "The delimiter between the topic, partition and offset in file names."),
        .init(
            "filename.offset.zero.pad.width", default: "10", allowed: .between(0, 19),
            importance: .low,
            "The number of digits to which the offset in file names is zero-padded."),
        .init(
            "partitioner.class",
            default: "io.confluent.connect.storage.partitioner.DefaultPartitioner",
            importance: .high,
            "The partitioner that assigns records to directories: DefaultPartitioner, "
                + "FieldPartitioner, TimeBasedPartitioner, DailyPartitioner or HourlyPartitioner."
        ),
        .init("partition.field.name", "The record fields that FieldPartitioner partitions by."),
        .init(
            "partition.duration.ms", default: "-1",
            "The time span in milliseconds of each directory of TimeBasedPartitioner."),
        .init(
            "path.format",
            "The directory pattern of TimeBasedPartitioner, such as "
                + "'year'=YYYY/'month'=MM/'day'=dd/'hour'=HH."
        ),
        .init(
            "locale",
            "The locale of month and weekday names in path.format. Only English is supported."),
        .init(
            "timezone",
            "The time zone for time-based partitioning and scheduled rotation, such as "
                + "Europe/Paris."
        ),
        .init(
            "timestamp.extractor", default: "Wallclock",
            "The source of a record's timestamp: Wallclock, Record or RecordField."),
        .init(
            "timestamp.field", default: "timestamp",
            "The record field that contains the timestamp, with timestamp.extractor=RecordField."),
    ]

    private static let extras: [SettingText] = [
        .init(
            "store.kafka.keys", default: "false", importance: .low,
            "Whether record keys are written to a .keys file beside each file of values."),
        .init(
            "store.kafka.headers", default: "false", importance: .low,
            "Whether record headers are written to a .headers file beside each file of values."),
        .init(
            "keys.format.class", default: "io.confluent.connect.s3.format.avro.AvroFormat",
            importance: .low, "The format of the files of keys."),
        .init(
            "headers.format.class", default: "io.confluent.connect.s3.format.avro.AvroFormat",
            importance: .low, "The format of the files of headers."),
        .init(
            "s3.object.tagging", default: "false", importance: .low,
            "Whether files of values are tagged with startOffset, endOffset and recordCount."),
        .init(
            "s3.object.tagging.key.value.pairs", importance: .low,
            "Additional tags, as a list of key:value pairs."),
        .init(
            "s3.object.behavior.on.tagging.error", default: "ignore",
            allowed: .oneOfIgnoringCase(["IGNORE", "FAIL"]), importance: .low,
            "Whether the task logs a warning or fails if the store rejects the tags."),
        .init(
            "s3.schema.partition.affix.type", default: "NONE",
            allowed: .oneOfIgnoringCase(["NONE", "PREFIX", "SUFFIX"]), importance: .low,
            "Whether the directory schema_name=NAME precedes or follows that of the partitioner."),
    ]
}
