import Foundation
import KafkaSecurity
import KafkaText

extension JavaSystemProperties {
    /// The system properties in this process's environment.
    package static var ofProcess: JavaSystemProperties {
        JavaSystemProperties(environment: ProcessInfo.processInfo.environment)
    }

    /// Reads the JAAS file, and returns the modules of the first of `entries` that it has. Returns
    /// none if no file is named.
    ///
    /// - Throws: `SaslSettingError` if the file cannot be read or parsed.
    package func loginModules(_ entries: [String]) throws(SaslSettingError) -> [JAASFile.Module] {
        guard let path = jaasFilePath else { return [] }
        do throws(DataError) {
            let text = String(fileBytes: try CredentialFile.read(path))
            return try JAASFile(text, properties: self).modules(ofFirst: entries)
        } catch {
            throw SaslSettingError(key: "java.security.auth.login.config", value: path, "\(error)")
        }
    }

    /// Returns a client's settings from the entry `KafkaClient` of the JAAS file.
    package func clientSettings(
        _ mechanism: SaslMechanism, _ values: SaslValues
    ) throws(SaslSettingError) -> CredentialSettings {
        let modules = try loginModules(["KafkaClient"])
        guard !modules.isEmpty || mechanism == .oauthBearer else {
            let isDefault = values["sasl.mechanism"] == nil
            throw values.error(
                "sasl.jaas.config",
                "\(mechanism.rawValue)\(isDefault ? ", the default of sasl.mechanism," : "") "
                    + "requires \(mechanism.loginModule) in this key, or in the entry KafkaClient "
                    + "of \(jaasFilePath ?? "a file named by -Djava.security.auth.login.config")")
        }
        return try CredentialSettings(mechanism, modules, values)
    }

    /// The kinds of resources that OAuth settings name.
    package enum OAuthResource: String {
        case url = "org.apache.kafka.sasl.oauthbearer.allowed.urls"
        case file = "org.apache.kafka.sasl.oauthbearer.allowed.files"
    }

    /// Checks that the operator has allowed a URL or file. Otherwise a connector's or a dynamic
    /// config could send any local file to any server (CVE-2025-27817).
    package func requireAllowed(
        _ kind: OAuthResource, _ value: String, key: String
    ) throws(SaslSettingError) {
        let allowed = (self[kind.rawValue] ?? "").listParts().map { String($0) }
        guard !allowed.containsBytes(of: value) else { return }
        throw SaslSettingError(
            key: key, value: value,
            "it is not in the list of allowed values: add -D\(kind.rawValue)=\(value) to KAFKA_OPTS"
        )
    }
}

/// A file with a JAAS configuration, a token, a key or a key set.
package enum CredentialFile {
    /// The maximum size in bytes.
    package static let sizeLimit = 16 << 20

    /// Returns the file's contents.
    ///
    /// - Throws: `DataError` if it cannot be read or exceeds `sizeLimit`.
    package static func read(_ path: String) throws(DataError) -> [UInt8] {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            let reason = strerror(errno).map { String(cString: $0) } ?? ""
            throw DataError("cannot read \(path): \(reason)")
        }
        let file = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        let data: Data?
        do { data = try file.read(upToCount: sizeLimit + 1) } catch {
            throw DataError("cannot read \(path): \(error.localizedDescription)")
        }
        guard data?.count ?? 0 <= sizeLimit else {
            throw DataError("\(path) is larger than the limit of \(sizeLimit) bytes")
        }
        return Array(data ?? Data())
    }
}

extension CredentialSource {
    /// Creates the source for `settings`. It contacts no server before it is first used.
    ///
    /// - Parameter reportFailure: called with the reason when an OAuth token or AWS credentials
    ///   that are still valid cannot be refreshed.
    /// - Throws: `SaslSettingError` for an unusable URL or store, or a missing Kerberos library.
    package init(
        _ settings: CredentialSettings, _ properties: JavaSystemProperties,
        reportFailure: @escaping @Sendable (String) -> Void
    ) throws(SaslSettingError) {
        switch settings {
        case .plain(let username, let password):
            self = .immediate { .plain(username: username, password: password) }
        case .scram(let hash, let username, let password):
            self = .immediate {
                .scram(ScramProver(hash), username: username, password: password, nonce: nonce())
            }
        case .delegationToken(let hash, let id, let hmac):
            self = .immediate {
                .delegationToken(ScramProver(hash), id: id, hmac: hmac, nonce: nonce())
            }
        case .kerberos(let settings):
            let initiator = try KerberosInitiator(settings, properties)
            self = CredentialSource { host, completion in initiator.start(for: host, completion) }
        case .iam(let settings): self = IAMSigner(settings, properties, warn: reportFailure).source
        case .oauth(let settings):
            let retriever = try TokenRetriever(settings, properties)
            let cache = TokenCache(settings.refresh, reportFailure: reportFailure) {
                await retriever.retrieve()
            }
            let extensions = settings.extensions
            self = CredentialSource { _, completion in
                Task {
                    let token = await cache.token()
                    completion(
                        token.map { .oauthBearer(OAuthToken($0.text, extensions: extensions)) })
                }
            }
        }
    }

    private static func immediate(
        _ credentials: @escaping @Sendable () -> SaslCredentials
    ) -> CredentialSource {
        CredentialSource { _, completion in completion(.success(credentials())) }
    }
}

/// Returns a SCRAM nonce of 192 random bits, encoded as letters and digits.
private func nonce() -> String {
    (0..<3).map { _ in String(UInt64.random(in: .min ... .max), radix: 36) }.joined()
}
