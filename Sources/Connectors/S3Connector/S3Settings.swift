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
    var sendsDigest: Bool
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
    var reportsNulls: Bool
    var tombstoneDirectory: String
    var enhancesAvro: Bool
    var writesConnectMetadata: Bool
    var allowsOptionalMapKeys: Bool
    var scrubsNames: Bool

    var flushSize: Int
    var rotateInterval: Int64
    var rotateSchedule: Int64
    var appendsLateData: Bool
    var rotatesOnDirectoryChange: Bool
    var maxOpenFiles: Int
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
    var storesKeys: Bool
    var storesHeaders: Bool
    var keysFormat: String
    var headersFormat: String
    var tagsObjects: Bool
    var tagPairs: [String]?
    var onTaggingError: String
    var schemaAffix: String

    /// `format.bytearray.separator`, the text between records. It is read from the raw config,
    /// because decoding would trim its whitespace.
    var separator = "\n"
    var provider = ProviderSettings()
    /// Whether rejected records go to a dead letter queue.
    var hasDeadLetters = false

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
        case sendsDigest = "s3.send.digest"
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
        case reportsNulls = "report.null.values.to.dlq"
        case tombstoneDirectory = "tombstone.encoded.partition"
        case enhancesAvro = "enhanced.avro.schema.support"
        case writesConnectMetadata = "connect.meta.data"
        case allowsOptionalMapKeys = "allow.optional.map.keys"
        case scrubsNames = "scrub.invalid.names"
        case flushSize = "flush.size"
        case rotateInterval = "rotate.interval.ms"
        case rotateSchedule = "rotate.schedule.interval.ms"
        case appendsLateData = "append.late.data"
        case rotatesOnDirectoryChange = "rotate.file.on.partition.change"
        case maxOpenFiles = "partitioner.max.open.files"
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
        case keysFormat = "keys.format.class"
        case headersFormat = "headers.format.class"
        case tagsObjects = "s3.object.tagging"
        case tagPairs = "s3.object.tagging.key.value.pairs"
        case onTaggingError = "s3.object.behavior.on.tagging.error"
        case schemaAffix = "s3.schema.partition.affix.type"
    }

    public static let otherKeys: [PluginKey] =
        PluginKey.bucketKeys + [
            S3Settings.separatorKey.untyped,
            .unsupported(
                "enable.conditional.writes", accepts: ["false"],
                instead: "A file that is written again replaces the earlier one; remove the key"),
            .irrelevant("max.files.scan.limit", "It applies only to conditional writes."),
            .irrelevant(
                "max.write.duration.ms", "A long write does not remove the task from its group."),
            .irrelevant(
                "shutdown.timeout.ms", "Open files are discarded at shutdown, and written again."),
            .irrelevant("s3.elastic.buffer.*", "Buffers always grow on demand."),
            PluginKey(
                "hive.integration", .string, default: "false", importance: .low,
                "Whether to register the files with Hive."
            ).restricted(to: ["false"], instead: "Define the tables in the query engine's catalog"),
            .irrelevant("hive.*", "It applies only to Hive integration."),
        ]

    public mutating func take(_ config: [String: String]) {
        if let given = S3Settings.separatorKey.given(in: config) { separator = given }
        provider = ProviderSettings(config)
        hasDeadLetters = CommonKeys.hasDeadLetters(config)
    }
}
