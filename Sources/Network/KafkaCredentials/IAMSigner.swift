import Foundation
import KafkaSecurity
import KafkaText
import MartletObjectStore
import Synchronization

/// Signs each authentication to Amazon MSK with current AWS credentials.
///
/// The receiver of a signature can replay it for 15 minutes, and the creator of a link or connector
/// chooses the host. So only the brokers of MSK and the hosts that the operator lists receive one.
package final class IAMSigner: Sendable {
    /// The system property with further host names, each of which may start with `*.`.
    package static let hostsProperty = "martlet.msk.allowed.hosts"

    private let settings: IAMSettings
    private let properties: JavaSystemProperties
    private let allowsAnyMSKHost: Bool
    private let warn: @Sendable (String) -> Void
    /// Created with the first host, whose region is the default one of STS.
    private let supply = Mutex<CredentialSupply?>(nil)

    /// - Parameters:
    ///   - allowsAnyMSKHost: false if even the brokers of MSK must be listed.
    ///   - warn: receives the failures to renew credentials that are still valid.
    package init(
        _ settings: IAMSettings, _ properties: JavaSystemProperties, allowsAnyMSKHost: Bool = true,
        warn: @escaping @Sendable (String) -> Void
    ) {
        self.settings = settings
        self.properties = properties
        self.allowsAnyMSKHost = allowsAnyMSKHost
        self.warn = warn
    }

    /// Obtains the credentials in a task, so that no event loop waits for a file or for STS.
    package var source: KafkaSecurity.CredentialSource {
        KafkaSecurity.CredentialSource { [self] host, completion in
            Task {
                do throws(SaslError) {
                    completion(.success(.oauthBearer(try await token(for: host))))
                } catch { completion(.failure(error)) }
            }
        }
    }

    private func token(for host: String) async throws(SaslError) -> OAuthToken {
        let region = try region(of: host)
        let credentials: AWSCredentials
        do throws(ObjectStoreError) { credentials = try await supply(in: region).current() } catch {
            throw .unusableCredentials("\(error)")
        }
        let now = Int64(Date().timeIntervalSince1970 * 1000)
        let signature = MSKSignature(credentials: credentials, region: region, now: now)
        var token = OAuthToken(
            settings.isBearer ? signature.bearerToken : signature.message(for: host))
        token.isIAMMessage = !settings.isBearer
        return token
    }

    /// Returns the region for which to sign, or throws if the host may not receive a signature.
    private func region(of host: String) throws(SaslError) -> String {
        let named = MSKSignature.region(ofBroker: host)
        guard named != nil && allowsAnyMSKHost || isListed(host) else {
            throw .unusableCredentials(
                "\(host) may not receive IAM signatures: if it is a broker of Amazon MSK, add "
                    + "-D\(Self.hostsProperty)=\(host) to KAFKA_OPTS")
        }
        let environment = ProcessInfo.processInfo.environment
        let ofProcess = environment["AWS_REGION"] ?? environment["AWS_DEFAULT_REGION"]
        guard let region = named ?? settings[.region] ?? ofProcess,
            ServiceEndpoint.isValidRegion(region)
        else {
            throw .unusableCredentials(
                "the name \(host) has no AWS region: add an option such as "
                    + "martlet.region=\"eu-west-1\" to sasl.jaas.config")
        }
        return region
    }

    private func isListed(_ host: String) -> Bool {
        let host = host.lowercased()
        return (properties[Self.hostsProperty] ?? "").lowercased().listParts().contains {
            String($0) == host || $0.hasPrefix("*.") && host.hasSuffix($0.dropFirst())
        }
    }

    private func supply(in region: String) -> CredentialSupply {
        supply.withLock { [properties] known in
            let supply =
                known
                ?? CredentialSupply(
                    provider, region: region, profile: settings[.profile],
                    proxy: { properties.proxy(for: $0) }, warn: warn)
            known = supply
            return supply
        }
    }

    private var provider: CredentialProvider {
        guard let arn = settings[.role] else {
            return settings[.profile] == nil ? .defaultChain : .profile
        }
        var role = Role(
            arn: arn, sessionName: settings[.sessionName], externalID: settings[.externalID])
        role.region = settings[.stsRegion]
        guard let key = settings[.accessKey], let secret = settings[.secretKey] else {
            return .assumedRole(role, from: .defaultChain)
        }
        let keys = AWSCredentials(
            accessKey: key, secretKey: secret, sessionToken: settings[.sessionToken])
        return .assumedRole(role, from: .keys(keys))
    }
}
