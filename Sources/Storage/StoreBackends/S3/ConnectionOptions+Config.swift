import KafkaConfig
import KafkaCredentials
import KafkaSASL
import KafkaTLS
import MartletObjectStore
import NIOCore
import NIOSSL

extension ConnectionOptions {
    /// Reads the timeout and the certificate authorities from the config. The proxy is that of the
    /// Java system properties in `KAFKA_OPTS`, as for a plug-in in Kafka's JVM.
    init(_ config: BrokerConfig, environment: [String: String]) throws(ConfigError) {
        self.init()
        timeout = .milliseconds(
            min(config.number(.martletRemoteS3TimeoutMs), Int64(Int32.max)))
        let properties = JavaSystemProperties(environment: environment)
        if let host = properties["socksProxyHost"], !host.isEmpty {
            throw .invalidValue(
                name: "socksProxyHost", value: host,
                reason: "SOCKS proxies are not supported: use https.proxyHost and https.proxyPort")
        }
        proxy = { properties.proxy(for: $0) }
        let key = ConfigKey.martletRemoteS3CaLocation
        guard let path = config.setting(key) else { return }
        do { tls = .client(trusted: try TrustStore(.file(path), password: nil)) } catch {
            throw .invalidValue(name: key.name, value: path, reason: error.description)
        }
    }

    /// Accepts any certificate.
    mutating func disableCertificateVerification() { tls.certificateVerification = .none }
}
