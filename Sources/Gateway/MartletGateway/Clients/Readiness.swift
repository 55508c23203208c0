import KafkaTLS
import KafkaText
import Logging
import MartletClient
import RESTCore

/// Serves `GET /ready`, which needs no credentials, and fails unless a broker responds.
actor Readiness {
    static let path = "/ready"
    private static let timeout = Duration.seconds(4)
    /// How long a result is reused, so that anonymous requests cannot burden the brokers.
    private static let lifetime = Duration.seconds(1)

    private let check: @Sendable () async throws -> Void
    private let log: Logger
    private var running: Task<Bool, Never>?
    private var latest: (isReady: Bool, expiry: ContinuousClock.Instant)?

    /// - Throws: `invalidSetting` for unreadable stores.
    init(_ api: RESTService) throws(ClientError) {
        log = api.log
        guard !api.access.canActWithoutUser else {
            check = { [users = api.users] in
                _ = try await users.acting(for: nil) { try await $0.admin().describeCluster() }
            }
            return
        }
        // The stores are read once, as by the clients that users have had since the start.
        let network = try api.access.anonymousNetwork()
        let tls = try network.tls?.makeContext()
        check = { try await BrokerGreeting.exchange(withAnyOf: network.bootstrap, tls: tls) }
    }

    /// - Throws: 503. Only the log has the cause, which may name the brokers.
    func respond() async throws(RESTError) -> RESTResponse {
        guard await isReady() else {
            throw RESTError(503, "The gateway cannot reach the brokers. Its log has the cause")
        }
        return RESTResponse(.object([:]))
    }

    private func isReady() async -> Bool {
        if let latest, .now < latest.expiry { return latest.isReady }
        let task = running ?? Task { await run() }
        running = task
        return await task.value
    }

    private func run() async -> Bool {
        var isReady = true
        let silence = RESTError(503, "no broker has responded in time")
        do { try await withTimeout(Self.timeout, throwing: silence, check) } catch {
            isReady = false
            log.warning(
                "The gateway is not ready: \((error as? RESTError)?.message ?? error.reason)")
        }
        latest = (isReady, .now + Self.lifetime)
        running = nil
        return isReady
    }
}
