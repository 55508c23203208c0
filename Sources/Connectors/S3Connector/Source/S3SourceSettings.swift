public import MartletConnect

/// The configuration keys of Confluent's S3 source connector.
public struct S3SourceSettings: ConnectorSettings, BucketSettings {
    var mode: String
    var bucket: String
    var region: String
    var storeURL: String?
    var usesPathStyle: Bool
    var isAccelerated: Bool
    var accessKey: String?
    var secretKey: HiddenText?
    var credentialsClass: String?
    var customerKey: HiddenText?
    var proxy: String?
    var proxyUser: String?
    var proxyPassword: HiddenText?

    var format: String
    var bytesExtension: String
    var hasSchemas: Bool
    var topicsDirectory: String
    var directoryDelimiter: String
    var filePattern: String
    var topicPatterns: [String]?

    var batchSize: Int
    var pollInterval: Int64
    var earliestModification: Int64
    var onError: String

    /// `format.bytearray.separator`, the text between records. It is read from the raw config,
    /// because decoding would trim its whitespace.
    var separator = "\n"
    var provider = ProviderSettings()
    /// This task's index and the number of tasks.
    var share = (task: 0, count: 1)
    static let shareKey = "task.share"

    var encryption: String? { nil }
    var encryptionKey: String? { nil }
    var acl: String? { nil }
    var sendsDigest: Bool { false }

    enum CodingKeys: String, CodingKey {
        case mode
        case bucket = "s3.bucket.name"
        case region = "s3.region"
        case storeURL = "store.url"
        case usesPathStyle = "s3.path.style.access"
        case isAccelerated = "s3.wan.mode"
        case accessKey = "aws.access.key.id"
        case secretKey = "aws.secret.access.key"
        case credentialsClass = "s3.credentials.provider.class"
        case customerKey = "s3.sse.customer.key"
        case proxy = "s3.proxy.url"
        case proxyUser = "s3.proxy.username"
        case proxyPassword = "s3.proxy.password"
        case format = "format.class"
        case bytesExtension = "format.bytearray.extension"
        case hasSchemas = "format.json.schema.enable"
        case topicsDirectory = "topics.dir"
        case directoryDelimiter = "directory.delim"
        case filePattern = "filename.regex"
        case topicPatterns = "topic.regex.list"
        case batchSize = "record.batch.max.size"
        case pollInterval = "s3.poll.interval.ms"
        case earliestModification = "file.discovery.starting.timestamp"
        case onError = "behavior.on.error"
    }

    public static let otherKeys: [PluginKey] =
        PluginKey.bucketKeys + partitionerKeys + [
            S3Settings.separatorKey.untyped, .confluentLicense,
            .irrelevant("task.batch.size", "Each task reads all of its files, one at a time."),
            .irrelevant(
                "bucket.listing.max.objects.threshold",
                "The bucket is listed one page at a time, whatever its size."),
            .irrelevant("s3.ssea.name", "The store decrypts objects whose keys it manages."),
            .irrelevant(shareKey, "The connector sets it for each of its tasks."),
            .unsupported("folders", instead: "Select the files with topics.dir"),
            .unsupported(
                "parse.error.topic.prefix",
                instead: "Set behavior.on.error=log to log the files that cannot be read"),
        ]

    private static let partitionerKeys: [PluginKey] = [
        "partitioner.class", "partition.field.name", "partition.duration.ms", "path.format",
        "locale", "timezone", "timestamp.extractor", "timestamp.field",
    ].map { .irrelevant($0, "All directories are read, whichever partitioner named them.") }

    public mutating func take(_ config: [String: String]) {
        if let given = S3Settings.separatorKey.given(in: config) { separator = given }
        provider = ProviderSettings(config)
        let parts = (config[Self.shareKey] ?? "").split(separator: "/").compactMap { Int($0) }
        if parts.count == 2 { share = (parts[0], parts[1]) }
    }

    /// Returns the task configs, each of which selects a share of the files.
    static func shares(_ count: Int) -> [[String: String]] {
        (0..<max(count, 1)).map { [shareKey: "\($0)/\(max(count, 1))"] }
    }
}

extension S3SourceSettings {
    public static let documentation: [SettingText] = store + files

    private static let store: [SettingText] = [
        .init(
            "mode", default: "RESTORE_BACKUP",
            allowed: .oneOfIgnoringCase(["RESTORE_BACKUP", "GENERIC"]), importance: .high,
            "Which files to read: RESTORE_BACKUP reads files written by the S3 sink, GENERIC reads "
                + "any files that match topic.regex.list."
        ),
        .bucketName, .region, .storeURL,
        .init(
            "s3.path.style.access", default: "true", importance: .low,
            "Whether to use path-style requests, which put the bucket name in the path instead of "
                + "the host name."
        ),
        .acceleration,
        .accessKey,
        .init("aws.secret.access.key", "The AWS secret access key."),
        .credentialsClass,
        .init(
            "s3.sse.customer.key", importance: .low,
            "The customer-provided key (SSE-C) with which the objects were encrypted."),
        .proxyURL,
        .init("s3.proxy.username", importance: .low, "The username for proxy authentication."),
        .init("s3.proxy.password", importance: .low, "The password for proxy authentication."),
    ]

    private static let files: [SettingText] = [
        .formatClass,
        .init(
            "format.bytearray.extension", default: ".bin",
            "The file name extension for ByteArrayFormat."),
        .init(
            "format.json.schema.enable", default: "false",
            "Whether each JSON line is an envelope with a schema and a payload."),
        .topicsDirectory, .directoryDelimiter,
        .init(
            "filename.regex", default: #"(.+)\+(\d+)\+.+$"#,
            "The regular expression for the names of files written by the sink. Its second group "
                + "captures the partition."
        ),
        .init(
            "topic.regex.list", importance: .high,
            "With mode=GENERIC, a list of topic:regex pairs that map entire object keys to topics, "
                + "such as orders:.*\\.json."
        ),
        .init(
            "record.batch.max.size", default: "200", allowed: .between(1, 100_000),
            "The maximum number of records in one batch."),
        .init(
            "s3.poll.interval.ms", default: "60000", allowed: .atLeast(1), importance: .low,
            "The interval in milliseconds between checks for new files."),
        .init(
            "file.discovery.starting.timestamp", default: "0", allowed: .atLeast(0),
            importance: .low,
            "Files modified before this time, in milliseconds since the epoch, are not read."),
        .init(
            "behavior.on.error", default: "fail",
            allowed: .oneOfIgnoringCase(["FAIL", "IGNORE", "LOG"]),
            "How to handle a file that cannot be read: fail the task, or skip the file."),
    ]
}
