import ClientCore
import Logging
import MartletClient
import Synchronization

/// Observes a worker from outside: reports an unreachable cluster and long waits for a broker, and
/// ends such a wait when the application stops.
final class WorkerWatch: Sendable {
    /// What a worker can wait for.
    enum Wait: Equatable {
        case topic(String)
        case request(String)
    }

    private struct State {
        var wait: (what: Wait, since: ContinuousClock.Instant)?
        /// When the oldest request without a response was sent; `nil` while the cluster responds.
        var silentSince: ContinuousClock.Instant?
        var isInterrupted = false
    }

    private let state = Mutex(State())

    /// How long a wait or the cluster's silence lasts before it is reported.
    static let reportDelay = Duration.seconds(3)
    /// The interval at which a lasting problem is reported again.
    static let repeatInterval = Duration.seconds(30)
    private static let probeInterval = Duration.seconds(2)

    /// Whether the worker's clients were closed to end a wait.
    var isInterrupted: Bool { state.withLock { $0.isInterrupted } }

    /// Runs `body`, which waits for a broker.
    func waiting<Result>(
        for what: Wait, _ body: () async throws -> Result
    ) async rethrows -> Result {
        let outer = state.withLock { state in
            defer { state.wait = (what, .now) }
            return state.wait
        }
        defer { state.withLock { $0.wait = outer.map { ($0.what, .now) } } }
        return try await body()
    }

    /// Watches until the calling task is cancelled.
    ///
    /// - Parameter interrupt: closes the worker's clients, which fails their pending calls.
    func run(
        _ admin: Admin, _ settings: StreamsSettings, _ control: ApplicationControl, _ log: Logger,
        interrupt: @Sendable () async -> Void
    ) async {
        let probing = Task { await probe(admin) }
        defer { probing.cancel() }
        var nextReport: ContinuousClock.Instant?
        while (try? await Task.sleep(for: .milliseconds(250))) != nil {
            let (wait, silentSince) = state.withLock { ($0.wait, $0.silentSince) }
            let waited = wait.map { ContinuousClock.now - $0.since } ?? .zero
            let isSilent = silentSince.map { .now - $0 >= Self.reportDelay } ?? false
            var problem = String?.none
            var isHopeless = isSilent
            if isSilent {
                problem = "no broker responds; \(settings.network.connectionAdvice)"
            } else if waited >= Self.reportDelay, case .topic(let topic)? = wait?.what {
                problem = "cannot write to topic \(topic): it does not exist or has no leader"
                isHopeless = true
            } else if waited >= settings.shutdownTimeout, case .request(let what)? = wait?.what {
                problem = "still waiting for the cluster to \(what)"
            }
            if let problem, nextReport.map({ $0 <= .now }) ?? true {
                log.warning("\(problem)")
                nextReport = .now + Self.repeatInterval
            } else if problem == nil, nextReport.take() != nil {
                log.info("the cluster responds again")
            }
            let limit = isHopeless ? .seconds(1) : settings.shutdownTimeout
            guard control.isStopping, wait != nil, waited >= limit else { continue }
            log.warning(
                """
                stopping without waiting for the cluster; the records since the last commit will \
                be processed again
                """)
            state.withLock { $0.isInterrupted = true }
            return await interrupt()
        }
    }

    /// Sends a small request at intervals. The clients retry silently, so an idle worker would not
    /// notice an outage otherwise.
    private func probe(_ admin: Admin) async {
        while (try? await Task.sleep(for: Self.probeInterval)) != nil {
            state.withLock { $0.silentSince = $0.silentSince ?? .now }
            do throws(ClientError) { _ = try await admin.describeCluster() } catch {
                if error.kafkaError == nil { continue }
            }
            state.withLock { $0.silentSince = nil }
        }
    }
}

extension NetworkSettings {
    /// What to check if no broker responds.
    var connectionAdvice: String {
        let addresses = bootstrap.map(\.description).joined(separator: ",")
        return "retrying. Check that the cluster is running, and that \(addresses) and its "
            + "advertised listeners are reachable"
    }
}
