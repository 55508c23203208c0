import Foundation
import KafkaText
import MartletConnect
import MartletHTTPClient
import MartletObjectStore

/// The bucket location and credentials settings that all S3 connectors share.
protocol BucketSettings: Sendable {
    var bucket: String { get }
    var region: String { get }
    var storeURL: String? { get }
    /// Whether the bucket name is in the URL's path instead of the host name.
    var usesPathStyle: Bool { get }
    var isAccelerated: Bool { get }
    var accessKey: String? { get }
    var secretKey: HiddenText? { get }
    var credentialsClass: String? { get }
    var provider: ProviderSettings { get }
    /// The server-side encryption of new objects.
    var encryption: String? { get }
    var encryptionKey: String? { get }
    var customerKey: HiddenText? { get }
    var acl: String? { get }
    var sendsDigest: Bool { get }
    var proxy: String? { get }
    var proxyUser: String? { get }
    var proxyPassword: HiddenText? { get }
}

extension BucketSettings {
    /// The proxy for the requests to the store and to STS.
    var httpProxy: ProxyServer? {
        get throws(SettingError) {
            guard let proxy, !proxy.isEmpty else { return nil }
            let url = URLComponents(string: proxy.contains("://") ? proxy : "http://\(proxy)")
            guard let url, let host = url.host, !host.isEmpty, (1...65535).contains(url.port ?? 1)
            else {
                // The value may contain a password.
                throw SettingError(
                    "s3.proxy.url", "[hidden]", "expected a URL such as http://host:port")
            }
            return ProxyServer(
                HostPort(host: host, port: url.port ?? 8080), user: proxyUser ?? url.user,
                password: proxyPassword?.text ?? url.password)
        }
    }

    /// Returns the options of the object store client.
    func options(environment: [String: String]) throws(SettingError) -> BucketOptions {
        var options = BucketOptions(
            name: bucket, region: region, endpoint: try endpoint(environment))
        options.usesPathStyle = usesPathStyle && !isAccelerated
        options.credentials = try provider.provider(credentialsClass, keys: try keys())
        options.encryption = try serverSideEncryption()
        options.acl = acl.nonEmpty
        options.sendsDigest = sendsDigest
        return options
    }

    /// The validation errors of these settings. The store is not contacted.
    var bucketErrors: [SettingError] {
        do throws(SettingError) {
            _ = (try options(environment: [:]), try httpProxy)
            return []
        } catch { return [error] }
    }

    private func endpoint(_ environment: [String: String]) throws(SettingError) -> ServiceAddress {
        guard storeURL.nonEmpty != nil || ServiceEndpoint.isValidRegion(region) else {
            throw SettingError("s3.region", region, "expected a region such as eu-west-1")
        }
        let url =
            storeURL.nonEmpty
            ?? (isAccelerated
                ? "https://s3-accelerate.amazonaws.com"
                : ServiceEndpoint(service: "s3", region: region, environment: environment).url)
        guard let address = ServiceAddress(url) else {
            throw SettingError("store.url", url, "expected a URL such as http://host:port")
        }
        return address
    }

    private func keys() throws(SettingError) -> AWSCredentials? {
        switch (accessKey.nonEmpty, (secretKey?.text).nonEmpty) {
        case (nil, nil): return nil
        case (let key?, let secret?): return AWSCredentials(accessKey: key, secretKey: secret)
        default:
            throw SettingError(
                "aws.access.key.id", accessKey ?? "",
                "aws.access.key.id and aws.secret.access.key must be set together")
        }
    }

    private func serverSideEncryption() throws(SettingError) -> BucketOptions.Encryption? {
        guard let text = (customerKey?.text).nonEmpty else {
            return encryption.nonEmpty.map {
                .managed(algorithm: $0, keyID: encryptionKey.nonEmpty)
            }
        }
        guard let key = Base64.decode(text), key.count == 32 else {
            throw SettingError(
                "s3.sse.customer.key", "[hidden]", "expected 32 bytes encoded in Base64")
        }
        return .customerKey(key)
    }
}

extension String? {
    /// The string, or nil if it is empty.
    fileprivate var nonEmpty: String? { self?.isEmpty == false ? self : nil }
}

/// The keys without a property that the S3 sink and the S3 source have in common.
extension PluginKey {
    static let bucketKeys: [PluginKey] =
        ProviderSettings.keys + [
            .unsupported(
                "storage.class", accepts: ["io.confluent.connect.s3.storage.S3Storage"],
                instead: "Use store.url for other S3-compatible stores"),
            .irrelevant("s3.part.retries", retryReason),
            .irrelevant("s3.retry.backoff.ms", retryReason),
            .irrelevant("retry.backoff.ms", retryReason),
            .irrelevant(
                "s3.http.send.expect.continue", "A request's body is sent without waiting."),
            .irrelevant("schema.cache.size", "The schema caches have a fixed size."),
            .irrelevant("schemas.cache.config", "The schema caches have a fixed size."),
            .irrelevant("schema.generator.class", "It describes only the columns of Hive tables."),
        ]

    private static let retryReason =
        "The worker retries failed requests indefinitely, with a backoff of up to "
        + "errors.retry.delay.max.ms."
}

/// The documentation of the config keys that the S3 sink and the S3 source have in common.
extension SettingText {
    static let bucketName = SettingText(
        "s3.bucket.name", allowed: .nonEmptyString, importance: .high,
        "The name of the S3 bucket.")
    static let region = SettingText(
        "s3.region", default: "us-west-2", "The AWS region of the bucket.")
    static let storeURL = SettingText(
        "store.url",
        "The endpoint URL of an S3-compatible object store, such as http://minio:9000.")
    static let acceleration = SettingText(
        "s3.wan.mode", default: "false", "Whether to use the S3 Transfer Acceleration endpoint."
    )
    static let accessKey = SettingText(
        "aws.access.key.id", importance: .high,
        "The AWS access key id. By default, s3.credentials.provider.class supplies credentials.")
    static let credentialsClass = SettingText(
        "s3.credentials.provider.class", importance: .low,
        "The credentials provider: a class of the AWS SDK for Java, or "
            + "AwsAssumeRoleCredentialsProvider. Defaults to the SDK's default chain."
    )
    static let proxyURL = SettingText(
        "s3.proxy.url", importance: .low,
        "The URL of the HTTP proxy to connect through, as http://host:port.")
    static let formatClass = SettingText(
        "format.class", importance: .high,
        "The file format: io.confluent.connect.s3.format.json.JsonFormat, ….avro.AvroFormat, "
            + "….parquet.ParquetFormat or ….bytearray.ByteArrayFormat."
    )
    static let topicsDirectory = SettingText(
        "topics.dir", default: "topics", importance: .high,
        "The top-level directory in the bucket.")
    static let directoryDelimiter = SettingText(
        "directory.delim", default: "/", "The delimiter between directories in object keys.")
}

extension S3Settings {
    /// `format.bytearray.separator`, which the source also has.
    static let separatorKey = TypedKey(
        optional: "format.bytearray.separator", .string, importance: .low,
        "The text after each record in ByteArrayFormat. Defaults to a line feed.")
}
