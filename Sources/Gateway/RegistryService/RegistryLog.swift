import KafkaText
internal import Logging
internal import MartletClient
import MartletRegistry
import SchemaLanguages
import Synchronization

/// The registry's state, built by replaying its topic from the beginning and then following it.
final class RegistryLog: Sendable {
    private struct Contents {
        var state = RegistryState() { didSet { cachedResponses.removeAll() } }
        /// Cached lookup responses by path and query, cleared on every change.
        var cachedResponses: UTF8Dictionary<[UInt8]> = [:]
        /// The offset after the last record applied to `state`.
        var position: Int64 = 0
        var isReady = false
        var clusterID = ""
        var isClosed = false
        var waits: [Wait] = []

        func hasReached(_ wait: Wait) -> Bool { isReady && wait.position ?? 0 <= position }
    }

    private struct Wait {
        /// The position to wait for; nil waits for the initial replay.
        let position: Int64?
        let deadline: ContinuousClock.Instant
        let continuation: CheckedContinuation<Bool, Never>
    }

    private let settings: RegistrySettings
    private let log: Logger
    private let contents = Mutex(Contents())

    init(_ settings: RegistrySettings, _ log: Logger) {
        self.settings = settings
        self.log = log
    }

    /// The maximum number of cached responses.
    private static let maxResponses = 1000

    /// Returns the cached response to a lookup, if the state has not changed since.
    func cachedResponse(to uri: String) -> [UInt8]? {
        contents.withLock { $0.cachedResponses[uri] }
    }

    /// Evaluates a GET request against the current state, and caches a successful response by its
    /// URI.
    func lookUp(_ request: RegistryRequest, uri: String) throws(RegistryError) -> RegistryDecision {
        let position = contents.withLock { $0.position }
        let decision = try decide(request)
        guard decision.status == 200, let body = decision.body else { return decision }
        contents.withLock {
            guard $0.isReady, $0.position == position else { return }
            if $0.cachedResponses.count >= Self.maxResponses { $0.cachedResponses.removeAll() }
            $0.cachedResponses[uri] = body
        }
        return decision
    }

    /// Evaluates a request against the current state.
    ///
    /// - Throws: `RegistryError` if the request is rejected or the initial replay is not complete.
    func decide(_ request: RegistryRequest) throws(RegistryError) -> RegistryDecision {
        // Copying the state is cheap (copy-on-write), and lets schemas be parsed outside the lock.
        let (state, clusterID) = contents.withLock { ($0.isReady ? $0.state : nil, $0.clusterID) }
        guard let state else {
            throw RegistryError(
                50001, "The schema registry has not loaded the topic \(settings.topic) yet")
        }
        return try RegistryRoutes(clusterID: clusterID).decide(request, state)
    }

    /// The current state. It is empty until the initial replay is complete.
    var state: RegistryState { contents.withLock { $0.state } }

    /// The offset after the last record that has been applied.
    var position: Int64 { contents.withLock { $0.position } }

    /// Waits up to `timeout` for the initial replay. Returns whether it is complete.
    func isReady(within timeout: Duration) async -> Bool {
        if contents.withLock({ $0.isReady }) { return true }
        return await wait(timeout: timeout)
    }

    /// Waits until the record at `offset` has been read or, if nil, for the initial replay.
    ///
    /// - Returns: false if that took longer than `timeout`.
    func wait(for offset: Offset? = nil, timeout: Duration) async -> Bool {
        await withCheckedContinuation { continuation in
            let wait = Wait(
                position: offset.map { $0.rawValue + 1 }, deadline: .now + timeout,
                continuation: continuation)
            let isLate = contents.withLock { contents in
                if !contents.isClosed { contents.waits.append(wait) }
                return contents.isClosed
            }
            if isLate { continuation.resume(returning: false) }
            resumeWaits()
        }
    }

    private func resumeWaits() {
        let now = ContinuousClock.now
        let (reached, late) = contents.withLock { contents in
            let reached = contents.waits.filter(contents.hasReached)
            let open = contents.waits.filter { !contents.hasReached($0) }
            let isClosed = contents.isClosed
            contents.waits = open.filter { $0.deadline > now && !isClosed }
            return (reached, open.filter { $0.deadline <= now || isClosed })
        }
        for wait in reached { wait.continuation.resume(returning: true) }
        for wait in late { wait.continuation.resume(returning: false) }
    }

    // MARK: Reading

    /// Follows the topic until the task is cancelled. After an error, logs it and replays from the
    /// start.
    func run() async {
        while !Task.isCancelled {
            do {
                let clusterID = try await RegistryTopic(settings, log).create()
                contents.withLock { $0.clusterID = clusterID }
                try await follow()
            } catch {
                guard !Task.isCancelled else { break }
                // Lookups keep the old state, but a writer must wait for the new one.
                contents.withLock { $0.position = 0 }
                log.warning("Cannot read \(settings.topic); reloading it from the start: \(error)")
                resumeWaits()
                // Back off: the failure is remote, so there is no event to wait for.
                try? await Task.sleep(for: .seconds(1))
            }
        }
        contents.withLock { $0.isClosed = true }
        resumeWaits()
    }

    private func follow() async throws {
        var reading = ConsumerSettings(network: settings.network)
        // A truncation, as by the reversal of a link, must fail the poll: the state has records
        // that the topic has lost.
        reading.offsetReset = .none
        reading.isolation = .readCommitted
        let consumer = try Consumer(reading, logger: log)
        do {
            try await follow(consumer)
            await consumer.close()
        } catch {
            await consumer.close()
            throw error
        }
    }

    private func follow(_ consumer: Consumer) async throws {
        let partition = settings.partition
        let end = try await consumer.endOffsets([partition])[partition]?.rawValue ?? 0
        try consumer.assign([partition])
        try consumer.seekToBeginning([partition])
        var fresh = Contents(state: RegistryState(defaultLevel: settings.defaultLevel))
        while !Task.isCancelled, fresh.position < end {
            if let batch = try await consumer.poll(timeout: .milliseconds(200)) {
                take(batch, into: &fresh)
            }
            // The last offset may be a transaction marker, which appears in no batch.
            if let position = try consumer.position(of: partition) {
                fresh.position = max(fresh.position, position.rawValue)
            }
            resumeWaits()
        }
        // A state that is loaded in part must not be served.
        if Task.isCancelled { return }
        log.info("Loaded \(settings.topic) up to offset \(fresh.position)")
        contents.withLock { contents in
            contents.state = fresh.state
            contents.position = fresh.position
            contents.isReady = true
        }
        resumeWaits()
        while !Task.isCancelled {
            if let batch = try await consumer.poll(timeout: .milliseconds(500)) {
                contents.withLock { take(batch, into: &$0) }
            }
            resumeWaits()
        }
    }

    private func take(_ batch: ConsumerBatch, into contents: inout Contents) {
        for record in batch.records {
            let replayed = RegistryRecord(
                key: record.key ?? [], value: record.value, timestamp: record.timestamp)
            do throws(DataError) { try contents.state.replay(replayed) } catch {
                log.error("Skipping offset \(record.offset) of \(settings.topic): \(error)")
            }
        }
        contents.position = batch.nextOffset.rawValue
    }
}
