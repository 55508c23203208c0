import KafkaTLS
import KafkaText

/// An OAuth provider's signing keys (JWKS).
///
/// A failed load keeps the previous keys and is retried with exponential backoff. Clients cannot
/// cause more than one extra request per `onDemandInterval`.
actor SigningKeys {
    /// Returns the JWKS document.
    typealias Fetch = @Sendable () async throws -> [UInt8]

    /// The minimum time between loads caused by tokens that no known key has signed.
    static let onDemandInterval = Duration.seconds(10)

    private let fetch: Fetch
    private let schedule: TokenRules.Schedule
    private let reportFailure: @Sendable (String) -> Void
    private var keys: JSONWebKeySet?
    private var loading: Task<Void, Never>?
    private var lastOnDemand: ContinuousClock.Instant?
    /// The state of the key file when it was last checked.
    private var stamp: FileStamp?
    /// The current retry delay; `nil` after a successful load.
    private var backoff: Duration?
    /// When the next load is due; `nil` before the first one.
    private var nextLoad: ContinuousClock.Instant?
    /// Why the last load failed; `nil` after a successful load.
    private(set) var lastFailure: String?

    init(
        _ schedule: TokenRules.Schedule, fetch: @escaping Fetch,
        reportFailure: @escaping @Sendable (String) -> Void
    ) {
        self.schedule = schedule
        self.fetch = fetch
        self.reportFailure = reportFailure
    }

    /// Loads the keys now and then on schedule, until the task is cancelled.
    func keepFresh() async {
        while !Task.isCancelled {
            await loadIfDue()
            // Sleep until the next scheduled load of the keys. If a load triggered by a client
            // fails in the meantime, its earlier retry time does not shorten this sleep.
            do { try await Task.sleep(until: nextLoad ?? .now) } catch { return }
        }
    }

    /// Returns the cached signing keys, or `nil` if none could be loaded. It waits for a load from
    /// the OAuth provider only if no keys have been loaded yet.
    func current() async -> JSONWebKeySet? {
        if keys == nil { await loadIfDue() }
        return keys
    }

    /// Reloads the keys because the provider may have rotated them, unless that was tried recently.
    func reloaded() async -> JSONWebKeySet? {
        if loading == nil {
            if let lastOnDemand, .now < lastOnDemand + Self.onDemandInterval { return keys }
            lastOnDemand = .now
        }
        await load()
        return keys
    }

    /// Reloads the keys of a file if it has changed since the last call.
    func reload(ifChanged stamp: FileStamp?) async {
        if stamp != self.stamp {
            // A load in progress may have read the previous file.
            await loading?.value
            await load()
            self.stamp = stamp
        }
    }

    private func loadIfDue() async {
        if loading == nil, let nextLoad, .now < nextLoad { return }
        await load()
    }

    private func load() async {
        let task = loading ?? Task { await loadNow() }
        loading = task
        await task.value
    }

    private func loadNow() async {
        defer { loading = nil }
        do {
            let found = try await JSONWebKeySet(parsing: fetch())
            // Replace the keys before checking their count, because a valid key set without keys
            // revokes the previous ones.
            keys = found
            guard !found.keys.isEmpty else {
                throw DataError("the JSON Web Key Set contains no signing key")
            }
            backoff = nil
            lastFailure = nil
            nextLoad = .now + schedule.refresh
        } catch {
            let delay = min(backoff.map { $0 * 2 } ?? schedule.backoff, schedule.maxBackoff)
            let reason = "\(error)"
            backoff = delay
            lastFailure = reason
            nextLoad = .now + delay
            reportFailure(reason)
        }
    }
}
