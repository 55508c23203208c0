import Foundation
import MartletConnect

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
    /// The server-side encryption of new objects.
    var encryption: String? { get }
    var encryptionKey: String? { get }
    var customerKey: HiddenText? { get }
    var acl: String? { get }
    var proxy: String? { get }
    var proxyUser: String? { get }
    var proxyPassword: HiddenText? { get }
}

extension BucketSettings {
    var httpProxy: HTTPProxy? {
        get throws(SettingError) {
            guard let proxy, !proxy.isEmpty else { return nil }
            let url = URLComponents(string: proxy.contains("://") ? proxy : "http://\(proxy)")
            guard let url, let host = url.host, !host.isEmpty else {
                throw SettingError("s3.proxy.url", proxy, "expected a URL such as http://host:port")
            }
            return HTTPProxy(
                host: host, port: url.port ?? 8080, user: proxyUser ?? url.user,
                password: proxyPassword ?? url.password.map { HiddenText($0) })
        }
    }

    /// The validation errors of the credential keys.
    var credentialErrors: [SettingError] {
        var errors: [SettingError] = []
        let name = credentialsClass?.split(separator: ".").last.map { String($0) }
        if let name, !Credentials.knownClasses.contains(name) {
            errors.append(
                SettingError(
                    "s3.credentials.provider.class", name,
                    "expected one of \(Credentials.knownClasses.joined(separator: ", ")); or set "
                        + "aws.access.key.id and aws.secret.access.key"
                ))
        }
        if (accessKey ?? "").isEmpty != (secretKey?.text ?? "").isEmpty {
            errors.append(
                SettingError(
                    "aws.access.key.id", accessKey ?? "",
                    "aws.access.key.id and aws.secret.access.key must be set together"))
        }
        return errors
    }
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
    static let credentialsClass = SettingText(
        "s3.credentials.provider.class", importance: .low,
        "The credentials provider class. Only providers for the default sources (config, "
            + "environment, profile file) are accepted, and all of these sources are searched."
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
