import ClientCore
import MartletClient
import RESTCore
import SharedFetching
import Synchronization

/// The clients that act on behalf of one user, each created on first use.
final class UserClients: Sendable {
    let access: ClientAccess
    /// The user's credentials; nil if the clients use the gateway's own.
    let login: BasicCredentials?
    let authentication: Authentication
    let fetch: SharedFetch
    private let clients = Mutex<(admin: Admin?, producer: Producer?)>((nil, nil))
    /// The user's cached permissions and their expiry times.
    let granted = Mutex<[Permission: ContinuousClock.Instant]>([:])

    init(_ access: ClientAccess, _ login: BasicCredentials?, _ authentication: Authentication) {
        self.access = access
        self.login = login
        self.authentication = authentication
        fetch = SharedFetch(log: access.log) { () throws(ClientError) in
            try access.settings(for: login)
        }
    }

    func admin() throws(ClientError) -> Admin {
        try clients.withLock { clients throws(ClientError) in
            if let admin = clients.admin { return admin }
            let settings: AdminSettings = try access.settings(for: login) {
                // An HTTP client is waiting for each call, so fail fast.
                $0.endsUnreachable = true
                $0.apiTimeout = .seconds(30)
            }
            let admin = try Admin(settings, logger: access.log)
            clients.admin = admin
            return admin
        }
    }

    func producer() throws(ClientError) -> Producer {
        try clients.withLock { clients throws(ClientError) in
            if let producer = clients.producer, producer.failure == nil { return producer }
            let settings: ProducerSettings = try access.settings(for: login) {
                // All records of a request are available at once, so lingering is pointless.
                $0.linger = .zero
                $0.maxBlock = .seconds(5)
                $0.deliveryTimeout = .seconds(30)
            }
            let producer = try Producer(settings, logger: access.log)
            clients.producer = producer
            return producer
        }
    }

    /// Closes the connections. Pending records are still sent.
    func close() async {
        let (admin, producer) = clients.withLock { clients in
            defer { clients = (nil, nil) }
            return clients
        }
        await admin?.close()
        do throws(ClientError) { try await producer?.close() } catch {
            access.log.debug("An idle user's producer failed to deliver records: \(error)")
        }
    }
}
