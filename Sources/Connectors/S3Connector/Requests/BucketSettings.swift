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
