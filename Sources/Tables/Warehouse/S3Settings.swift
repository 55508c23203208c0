import Foundation
import KafkaConfig
import KafkaText
import StoreBackends

/// How to reach buckets, under the names of Iceberg's `S3FileIO`.
package struct S3Settings: Codable, Sendable, Hashable {
    /// Each key with the key of the remote store that implements it. The last three are Martlet's.
    private static let storeKeys = [
        "s3.endpoint": "endpoint", "client.region": "region",
        "s3.path-style-access": "path.style.access", "s3.access-key-id": "access.key.id",
        "s3.secret-access-key": "secret.access.key", "s3.sse.type": "sse",
        "s3.sse.key": "sse.kms.key.id", "s3.checksum": "checksum", "s3.ca.location": "ca.location",
        "s3.timeout.ms": "timeout.ms",
    ]
    private static let storePrefix = "martlet.remote.s3."
    private static let credentialKeys = [
        "s3.access-key-id": "AWS_ACCESS_KEY_ID", "s3.secret-access-key": "AWS_SECRET_ACCESS_KEY",
        "s3.session-token": "AWS_SESSION_TOKEN",
    ]
    private static let encryptions = ["none": "none", "s3": "AES256", "kms": "aws:kms"]

    private var values: [String: String] = [:]

    /// Takes the keys that `reads` names from a catalog's properties.
    package init(_ properties: [String: String]) {
        values = properties.filter { Self.reads($0.key) && !$0.value.isEmpty }
        // pyiceberg has its own name for the region.
        if let region = values.removeValue(forKey: "s3.region") { values["client.region"] = region }
    }

    /// Returns whether a key, without `martlet.table.catalog.`, is one of these settings.
    package static func reads(_ key: String) -> Bool {
        storeKeys[key] != nil || credentialKeys[key] != nil || key == "s3.region"
    }

    /// Whether the settings include an access key.
    package var hasCredentials: Bool { values["s3.access-key-id"] != nil }

    /// The settings that readers need to find the bucket. They include no credentials.
    package var forReaders: [String: String] {
        var shared = values.filter { ["s3.endpoint", "s3.path-style-access"].contains($0.key) }
        // Iceberg's default differs from the remote store's.
        if shared["s3.endpoint"] != nil, shared["s3.path-style-access"] == nil {
            shared["s3.path-style-access"] = "true"
        }
        shared["client.region"] = values["client.region"]
        return shared
    }

    /// Returns these settings, overridden by those that a catalog has sent. Its credentials replace
    /// all configured ones.
    package func overridden(by config: [String: String]) -> S3Settings {
        var sent = S3Settings(config)
        sent.values["s3.ca.location"] = nil
        let kept = values.filter { !sent.hasCredentials || Self.credentialKeys[$0.key] == nil }
        sent.values.merge(kept) { sent, _ in sent }
        return sent
    }

    /// Checks the values, without sending a request.
    package func check() throws(ConfigError) { _ = try options(for: "s3://bucket") }

    /// Returns the options of the store at a location.
    func options(for location: String, workingDirectory: String = "/") throws(ConfigError)
        -> StoreOptions
    {
        var values = values
        var environment = ProcessInfo.processInfo.environment
        if let type = values["s3.sse.type"] {
            guard let algorithm = Self.encryptions[type.lowercased()] else {
                throw .invalidValue(
                    name: TableConfigs.catalogPrefix + "s3.sse.type", value: type,
                    reason: "expected none, s3 or kms")
            }
            values["s3.sse.type"] = algorithm
        }
        // The remote store takes a session token only from the environment.
        if values["s3.session-token"] != nil {
            for (key, variable) in Self.credentialKeys {
                guard let value = values.removeValue(forKey: key) else {
                    throw .missing(name: TableConfigs.catalogPrefix + key)
                }
                environment[variable] = value
            }
        }
        let entries = values.compactMap { key, value in
            Self.storeKeys[key].map {
                PropertiesFile.Entry(key: Self.storePrefix + $0, value: value)
            }
        }
        do throws(ConfigError) {
            return try StoreOptions(
                location: location, key: ConfigKey.martletTableWarehouse.name,
                try BrokerConfig(file: nil, overrides: entries), workingDirectory: workingDirectory,
                environment: environment)
        } catch { throw .conflict(Self.translated(error.description)) }
    }

    /// Replaces the remote store's keys in a message with those that the user has to set.
    static func translated(_ message: String) -> String {
        var message = message.replacing("sse=aws:kms", with: "sse=kms")
        for (key, name) in storeKeys.sorted(by: { $0.value.count > $1.value.count }) {
            message = message.replacing(storePrefix + name, with: TableConfigs.catalogPrefix + key)
        }
        return message.replacing(storePrefix, with: TableConfigs.catalogPrefix + "s3.")
    }
}
