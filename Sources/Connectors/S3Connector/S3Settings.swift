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
    var topicsFolder: String
    var folderDelimiter: String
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

    /// Read in `take` instead of being decoded, because decoding trims whitespace, which is
    /// significant here.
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
        case topicsFolder = "topics.dir"
        case folderDelimiter = "directory.delim"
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
        .init("s3.bucket.name", allowed: .nonEmptyString, importance: .high, "The bucket."),
        .init("s3.region", default: "us-west-2", "The bucket's region."),
        .init("store.url", "Address of a store that is not Amazon's, such as http://minio:9000."),
        .init(
            "s3.path.style.access.enabled", default: "true", importance: .low,
            "The bucket stands in the path, not in the host's name."),
        .init("s3.wan.mode", default: "false", "Uses the bucket's accelerated address."),
        .init(
            "aws.access.key.id", importance: .high,
            "Access key. Without it, those of the environment or of ~/.aws/credentials are used."),
        .init("aws.secret.access.key", importance: .high, "The secret of the access key."),
        .init(
            "s3.credentials.provider.class", importance: .low,
            "Taken for the classes whose places are searched anyway."),
        .init(
            "s3.part.size", default: "26214400", allowed: .between(5_242_880, 2_147_483_647),
            importance: .high, "Bytes of a part; smaller files are sent in one request."),
        .init(
            "s3.ssea.name", allowed: .oneOf(["", "AES256", "aws:kms"]), importance: .low,
            "Encryption by the store."),
        .init("s3.sse.kms.key.id", importance: .low, "The key for aws:kms."),
        .init("s3.sse.customer.key", importance: .low, "A key of one's own, with AES256."),
        .init("s3.acl.canned", importance: .low, "Who may read the objects, such as private."),
        .init("s3.proxy.url", importance: .low, "A proxy to go through: http://host:port."),
        .init("s3.proxy.user", importance: .low, "User of the proxy."),
        .init("s3.proxy.password", importance: .low, "The proxy user's password."),
    ]

    private static let formats: [SettingText] = [
        .init(
            "format.class", importance: .high,
            "What the files are: io.confluent.connect.s3.format.json.JsonFormat, "
                + "….avro.AvroFormat, ….parquet.ParquetFormat or ….bytearray.ByteArrayFormat."),
        .init(
            "s3.compression.type", default: "none", allowed: .oneOfIgnoringCase(["NONE", "GZIP"]),
            importance: .low, "Compression of the files."),
        .init(
            "s3.compression.level", default: "-1", allowed: .between(-1, 9), importance: .low,
            "From 1 to 9; -1 for the usual one."),
        .init(
            "avro.codec", default: "null", allowed: .oneOf(["null", "deflate"]), importance: .low,
            "Compression of Avro files."),
        .init(
            "parquet.codec", default: "snappy", importance: .low,
            "Compression of Parquet files: none, snappy, gzip or zstd."),
        .init(
            "json.decimal.format", default: "BASE64",
            allowed: .oneOfIgnoringCase(["BASE64", "NUMERIC"]), "How JSON has decimals."),
        .init(
            "format.bytearray.extension", default: ".bin", importance: .low,
            "End of the names of files with bytes."),
        .init(
            "behavior.on.null.values", default: "fail",
            allowed: .oneOfIgnoringCase(["IGNORE", "FAIL"]), importance: .low,
            "What a record without a value does."),
    ]

    private static let rotation: [SettingText] = [
        .init(
            "flush.size", allowed: .atLeast(1), importance: .high,
            "Records of a partition after which its files are finished."),
        .init(
            "rotate.interval.ms", default: "-1", importance: .high,
            "Files are finished by a record that is so much later than their first."),
        .init(
            "rotate.schedule.interval.ms", default: "-1",
            "Files are finished by the clock, counted from midnight. Records may come twice after "
                + "a crash."),
        .init(
            "append.late.data", default: "false", importance: .low,
            "Late records go to the folder of the present."),
    ]

    private static let folders: [SettingText] = [
        .init("topics.dir", default: "topics", importance: .high, "The folder above all others."),
        .init("directory.delim", default: "/", "Stands between folders."),
        .init("file.delim", default: "+", "Stands between the parts of a file's name."),
        .init(
            "filename.offset.zero.pad.width", default: "10", allowed: .between(0, 19),
            importance: .low, "Digits of the offset in a file's name."),
        .init(
            "partitioner.class",
            default: "io.confluent.connect.storage.partitioner.DefaultPartitioner",
            importance: .high,
            "What the folders are: DefaultPartitioner, FieldPartitioner, TimeBasedPartitioner, "
                + "DailyPartitioner or HourlyPartitioner."),
        .init("partition.field.name", "Fields for FieldPartitioner."),
        .init(
            "partition.duration.ms", default: "-1", "Time of one folder for TimeBasedPartitioner."),
        .init(
            "path.format",
            "Folders of TimeBasedPartitioner: 'year'=YYYY/'month'=MM/'day'=dd/'hour'=HH."),
        .init("locale", "Language of names in path.format; only English."),
        .init("timezone", "Time zone of folders and of the schedule, such as Europe/Paris."),
        .init(
            "timestamp.extractor", default: "Wallclock",
            "Time of a record: Wallclock, Record or RecordField."),
        .init("timestamp.field", default: "timestamp", "The field for RecordField."),
    ]

    /// Recognized keys for which only some values are supported.
    private static let unsupported: [SettingText] = [
        .init(
            "schema.compatibility", default: "NONE",
            allowed: .oneOfIgnoringCase(["NONE", "BACKWARD", "FULL"]),
            "A file has records of one schema. Those of an older one get files of their own, which "
                + "readers with the newest schema can read."),
        .init(
            "store.kafka.keys", default: "false", allowed: .oneOfIgnoringCase(["FALSE"]),
            importance: .low, "Files for keys are not supported."),
        .init(
            "store.kafka.headers", default: "false", allowed: .oneOfIgnoringCase(["FALSE"]),
            importance: .low, "Files for headers are not supported."),
        .init(
            "s3.object.tagging", default: "false", allowed: .oneOfIgnoringCase(["FALSE"]),
            importance: .low, "Tags are not supported."),
        .init(
            "s3.schema.partition.affix.type", default: "NONE",
            allowed: .oneOfIgnoringCase(["NONE"]), importance: .low,
            "Names of schemas in paths are not supported."),
        .init(
            "hive.integration", default: "false", allowed: .oneOfIgnoringCase(["FALSE"]),
            importance: .low, "Hive is not supported."),
    ]
}
