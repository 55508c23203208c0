public import MartletConnect

/// The configuration keys of Confluent's S3 sink connector.
public struct S3Settings: ConnectorSettings, BucketSettings {
    var bucket: String
    var region: String
    var storeURL: String?
    var usesPathStyle: Bool
    var isAccelerated: Bool
    var accessKey: String?
    var secretKey: HiddenText?
    var credentialsClass: String?
    var partSize: Int
    var encryption: String?
    var encryptionKey: String?
    var customerKey: HiddenText?
    var acl: String?
    var proxy: String?
    var proxyUser: String?
    var proxyPassword: HiddenText?

    var format: String
    var compression: String
    var compressionLevel: Int
    var avroCodec: String
    var parquetCodec: String
    var decimalFormat: String
    var bytesExtension: String
    var onNull: String

    var flushSize: Int
    var rotateInterval: Int64
    var rotateSchedule: Int64
    var appendsLateData: Bool
    var topicsDirectory: String
    var directoryDelimiter: String
    var fileDelimiter: String
    var offsetWidth: Int

    var partitioner: String
    var partitionFields: [String]?
    var partitionDuration: Int64
    var pathFormat: String?
    var locale: String?
    var timeZone: String?
    var timestampExtractor: String
    var timestampField: String

    var schemaCompatibility: String
    var storesKeys: String
    var storesHeaders: String
    var tagsObjects: String
    var schemaAffix: String
    var usesHive: String

    /// `format.bytearray.separator`, the text between records. It is read from the raw config,
    /// because decoding would trim its whitespace.
    var separator = "\n"

    enum CodingKeys: String, CodingKey {
        case bucket = "s3.bucket.name"
        case region = "s3.region"
        case storeURL = "store.url"
        case usesPathStyle = "s3.path.style.access.enabled"
        case isAccelerated = "s3.wan.mode"
        case accessKey = "aws.access.key.id"
        case secretKey = "aws.secret.access.key"
        case credentialsClass = "s3.credentials.provider.class"
        case partSize = "s3.part.size"
        case encryption = "s3.ssea.name"
        case encryptionKey = "s3.sse.kms.key.id"
        case customerKey = "s3.sse.customer.key"
        case acl = "s3.acl.canned"
        case proxy = "s3.proxy.url"
        case proxyUser = "s3.proxy.user"
        case proxyPassword = "s3.proxy.password"
        case format = "format.class"
        case compression = "s3.compression.type"
        case compressionLevel = "s3.compression.level"
        case avroCodec = "avro.codec"
        case parquetCodec = "parquet.codec"
        case decimalFormat = "json.decimal.format"
        case bytesExtension = "format.bytearray.extension"
        case onNull = "behavior.on.null.values"
        case flushSize = "flush.size"
        case rotateInterval = "rotate.interval.ms"
        case rotateSchedule = "rotate.schedule.interval.ms"
        case appendsLateData = "append.late.data"
        case topicsDirectory = "topics.dir"
        case directoryDelimiter = "directory.delim"
        case fileDelimiter = "file.delim"
        case offsetWidth = "filename.offset.zero.pad.width"
        case partitioner = "partitioner.class"
        case partitionFields = "partition.field.name"
        case partitionDuration = "partition.duration.ms"
        case pathFormat = "path.format"
        case locale
        case timeZone = "timezone"
        case timestampExtractor = "timestamp.extractor"
        case timestampField = "timestamp.field"
        case schemaCompatibility = "schema.compatibility"
        case storesKeys = "store.kafka.keys"
        case storesHeaders = "store.kafka.headers"
        case tagsObjects = "s3.object.tagging"
        case schemaAffix = "s3.schema.partition.affix.type"
        case usesHive = "hive.integration"
    }

    /// Keys that are accepted but ignored: those for retries (which the worker handles), buffers
    /// and unsupported formats.
    public static let prefixes = [
        "storage.class", "s3.part.retries", "s3.retry.backoff.ms", "retry.backoff.ms",
        "shutdown.timeout.ms", "schema.cache.size", "s3.elastic.buffer.", "s3.send.digest",
        "s3.http.send.expect.continue", "s3.object.tagging.", "s3.object.behavior.on.tagging.error",
        "tombstone.encoded.partition", "keys.format.class", "headers.format.class",
        "connect.meta.data", "enhanced.avro.schema.support", "hive.",
        "allow.optional.map.keys", "format.bytearray.separator", "s3.credentials.provider.",
    ]

    public mutating func take(_ config: [String: String]) {
        if let given = config["format.bytearray.separator"] { separator = given }
    }
}

extension S3Settings {
    public static let documentation: [SettingText] =
        storage + formats + rotation + folders + unsupported

    private static let storage: [SettingText] = [
        .bucketName, .region, .storeURL,
        .init(
            "s3.path.style.access.enabled", default: "true", importance: .low,
            "Whether to use path-style requests, which put the bucket name in the path instead of "
                + "the host name."
        ),
        .acceleration,
        .init(
            "aws.access.key.id", importance: .high,
            "The AWS access key id. By default, credentials are read from the environment or from "
                + "~/.aws/credentials."
        ),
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
            "avro.codec", default: "null", allowed: .oneOf(["null", "deflate"]), importance: .low,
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
            allowed: .oneOfIgnoringCase(["IGNORE", "FAIL"]), importance: .low,
            "How to handle a record with a null value (a tombstone)."),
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

    /// Recognized keys for which only some values are supported.
    private static let unsupported: [SettingText] = [
        .init(
            "schema.compatibility", default: "NONE",
            allowed: .oneOfIgnoringCase(["NONE", "BACKWARD", "FULL"]),
            "The schema compatibility rule. Each file has one schema; records with an older schema "
                + "are written to separate files instead of being projected to the newest."
        ),
        .init(
            "store.kafka.keys", default: "false", allowed: .oneOfIgnoringCase(["FALSE"]),
            importance: .low, "Storing record keys in separate files is not supported."),
        .init(
            "store.kafka.headers", default: "false", allowed: .oneOfIgnoringCase(["FALSE"]),
            importance: .low, "Storing record headers in separate files is not supported."),
        .init(
            "s3.object.tagging", default: "false", allowed: .oneOfIgnoringCase(["FALSE"]),
            importance: .low, "Object tagging is not supported."),
        .init(
            "s3.schema.partition.affix.type", default: "NONE",
            allowed: .oneOfIgnoringCase(["NONE"]), importance: .low,
            "Including schema names in paths is not supported."),
        .init(
            "hive.integration", default: "false", allowed: .oneOfIgnoringCase(["FALSE"]),
            importance: .low, "Hive integration is not supported."),
    ]
}
