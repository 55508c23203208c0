public import KafkaSASL
import KafkaText

/// SASL settings whose credentials the client loads when it is created or when it authenticates.
public struct SaslConfiguration: Sendable {
    /// Where the credentials are described.
    package enum Origin: Sendable {
        case settings(CredentialSettings)
        /// The entry `KafkaClient` of the JAAS file that `KAFKA_OPTS` names.
        case jaasFile(SaslValues)
    }

    public let mechanism: SaslMechanism
    package let origin: Origin
}

extension SaslSettings {
    /// Returns GSSAPI settings that request and renew tickets with a keytab.
    ///
    /// - Parameter serviceName: the first component of the brokers' principals.
    public static func kerberos(
        principal: String, keytab: String, serviceName: String = "kafka"
    ) -> SaslSettings {
        let settings = KerberosClientSettings(
            serviceName: serviceName, principal: principal, sources: [.keytab(keytab)])
        return SaslSettings(.gssapi, .kerberos(settings))
    }

    /// Returns GSSAPI settings that use the ticket from `kinit`.
    ///
    /// - Parameter ticketCache: the cache's path; `nil` for the user's default cache.
    public static func kerberos(
        ticketCache: String? = nil, serviceName: String = "kafka"
    ) -> SaslSettings {
        let settings = KerberosClientSettings(
            serviceName: serviceName, principal: nil, sources: [.ticketCache(ticketCache)])
        return SaslSettings(.gssapi, .kerberos(settings))
    }

    /// Returns SCRAM settings that authenticate as the owner of a delegation token (KIP-48).
    public static func delegationToken(
        _ hash: ScramHash, id: String, hmac: [UInt8]
    ) -> SaslSettings {
        SaslSettings(
            hash == .sha256 ? .scramSHA256 : .scramSHA512,
            .delegationToken(hash, id: id, hmac: Secret(Base64.encode(hmac))))
    }

    private init(_ mechanism: SaslMechanism, _ settings: CredentialSettings) {
        self =
            switch settings {
            case .plain(let username, let password): .plain(username: username, password: password)
            case .scram(let hash, let username, let password):
                .scram(hash, username: username, password: password)
            case .delegationToken, .kerberos, .oauth, .iam:
                .configured(SaslConfiguration(mechanism: mechanism, origin: .settings(settings)))
            }
    }

    /// Whether the settings authenticate to Amazon MSK with IAM.
    package var isIAM: Bool {
        guard case .configured(let configuration) = self else { return false }
        switch configuration.origin {
        case .settings(.iam): return true
        case .settings: return false
        case .jaasFile(let values): return IAMSettings.isSelected(by: values)
        }
    }

    /// Reads the `sasl.*` properties.
    ///
    /// - Parameter known: the settings made in code, which apply unless the properties have
    ///   credentials.
    init(_ given: ClientProperties, known: SaslSettings?) throws(ClientError) {
        let name = given["sasl.mechanism"] ?? (known?.mechanism ?? .gssapi).rawValue
        guard let mechanism = SaslMechanism(clientProperty: name) else {
            let all = (SaslMechanism.allCases.map(\.rawValue) + [IAMSettings.mechanism]).joined(
                separator: ", ")
            throw given.reject(
                "sasl.mechanism", "this client does not support \(name); it supports \(all)")
        }
        let values = SaslValues { given[$0] }
        // Settings for OAuth that were made in code do not apply to IAM.
        let known = IAMSettings.isSelected(by: values) && known?.isIAM != true ? nil : known
        if mechanism == .oauthBearer, case .oauthBearer(let source) = known {
            self = .oauthBearer(source)
            return
        }
        if let text = given["sasl.jaas.config"] {
            self = try Self.reading(text, mechanism, values)
        } else if let known {
            guard known.mechanism == mechanism else {
                throw given.reject("sasl.jaas.config", "\(name) requires \(mechanism.loginModule)")
            }
            self = known
        } else {
            self = .configured(SaslConfiguration(mechanism: mechanism, origin: .jaasFile(values)))
        }
    }

    private static func reading(
        _ jaas: String, _ mechanism: SaslMechanism, _ values: SaslValues
    ) throws(ClientError) -> SaslSettings {
        let module: JAASFile.Module
        do throws(DataError) { module = try JAASFile.Module(property: jaas) } catch {
            throw ClientError(.jaas("\(error), in the form LoginModule required name=\"value\" …;"))
        }
        do throws(SaslSettingError) {
            return SaslSettings(mechanism, try CredentialSettings(mechanism, [module], values))
        } catch { throw ClientError(error) }
    }
}

extension ClientError {
    /// Converts an error in the SASL settings to `invalidSetting`.
    package init(_ error: SaslSettingError) {
        self = .invalidSetting(key: error.key, value: error.value, reason: error.reason)
    }
}
