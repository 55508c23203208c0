import ClientCore
import MartletClient
import RESTCore
import Synchronization

/// Verifies credentials by authenticating on a new connection. Kafka keeps established
/// connections open when a password changes, so a request on one of those proves nothing.
final class CredentialCheck: Sendable {
    private let access: ClientAccess
    /// The brokers to try first: the one that last accepted credentials, then the others in its
    /// metadata. They keep checks working while the bootstrap servers are offline.
    private let knownBrokers = Mutex<[BrokerAddress]>([])

    init(_ access: ClientAccess) { self.access = access }

    /// Tries one broker after the other until one accepts or rejects the credentials.
    ///
    /// - Parameter login: nil for the gateway's own credentials.
    /// - Throws: 401 if they are rejected; the last broker's error if none is reachable.
    func run(_ login: BasicCredentials?) async throws(RESTError) {
        var settings: AdminSettings
        do {
            settings = try access.settings(for: login) {
                $0.endsUnreachable = true
                $0.apiTimeout = .seconds(30)
            }
        } catch { throw RESTError(error) }
        let known = knownBrokers.withLock { $0 }
        let addresses = known + settings.network.bootstrap.filter { !known.contains($0) }
        var failure = RESTError(500, "bootstrap.servers is not configured for the gateway")
        for address in addresses {
            settings.network.bootstrap = [address]
            do throws(ClientError) {
                let others = try await brokers(settings).filter { $0 != address }
                return knownBrokers.withLock { $0 = [address] + others }
            } catch { failure = RESTError(error) }
            if failure.status == 401 { break }
        }
        throw failure
    }

    private func brokers(_ settings: AdminSettings) async throws(ClientError) -> [BrokerAddress] {
        let admin = try Admin(settings, logger: access.log)
        do {
            let brokers = try await admin.describeCluster().nodes.map(\.address)
            await admin.close()
            return brokers
        } catch {
            await admin.close()
            throw error
        }
    }
}
