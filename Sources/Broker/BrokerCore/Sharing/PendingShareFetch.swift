import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import ShareLeaders
import SharePartitions

/// A ShareFetch request from the end of its acknowledgements to its response.
///
/// Records are acquired only immediately before the response is sent, so none is locked for a fetch
/// that is throttled, waits or has lost its connection.
final class PendingShareFetch: Resumable {
    /// The state of one partition of the response.
    struct Item {
        let id: TopicIDPartition
        /// Whether the response lists the partition even without records or an error.
        var isListed: Bool
        /// Whether the topic existed when the session added the partition.
        var wasKnown = false
        var error: ShareError?
        var acknowledgeError: ShareError?
        var acquired: (records: ShareRecords, selection: Selection)?
        fileprivate var cell: ShareCell?
        fileprivate var isWaiting = false

        init(_ id: TopicIDPartition, isListed: Bool, wasKnown: Bool = false) {
            self.id = id
            self.isListed = isListed
            self.wasKnown = wasKnown
        }
    }

    /// The result of trying each partition once.
    private struct Pass {
        var records: Int64 = 0
        var bytes = 0
        var isBusy = false
        /// Whether an error or a closed session requires a response now.
        var mustRespond = false
    }

    private let caller: ShareCaller
    private let member: ShareMemberID
    private let request: ShareFetchRequest
    private let ticket: WaitTicket
    private var items: [Item]
    private var outcomes: [ShareCaller.Outcome] = []
    private var limit: ClientLimit?
    private var throttleMs: Int32 = 0
    private var hasWaited = false
    /// The end of the wait (monotonic, ns).
    private var deadline: Int64

    init(_ request: ShareFetchRequest, _ caller: ShareCaller, _ step: ShareSessions.Step) {
        self.caller = caller
        self.request = request
        member = step.member
        items = step.partitions.map { Item($0.id, isListed: $0.mustReport, wasKnown: $0.wasKnown) }
        ticket = caller.loop.suspend(caller.context)
        deadline = caller.context.now.deadline(afterMs: Int64(request.maxWaitMs))
    }

    /// Fetches, once the request's acknowledgements have the given outcomes.
    func start(after outcomes: [ShareCaller.Outcome], now: ClockReading) {
        let loop = caller.loop
        self.outcomes = outcomes
        limit = loop.limit(.fetch, caller.context)
        if let limit { throttleMs = loop.mute(limit, caller.context.at(now)) }
        guard throttleMs == 0, request.maxRecords > 0, request.maxBytes > 0, !items.isEmpty else {
            items = []
            return respond(now)
        }
        loop.shares.counters.fetches += 1
        resume(on: loop, now: now)
    }

    func resume(on loop: BrokerLoop, now: ClockReading) {
        guard loop.isSuspended(ticket) else { return stopWaiting(now) }
        let isExpired = now.monotonicNs >= deadline
        let minBytes = min(Int(request.minBytes), maxBytes)
        // A fetch that does not wait still gives a sync or a prefetch a moment to finish.
        let grace = caller.context.now.deadline(afterMs: PendingFetch.graceMs)
        let waits = !isExpired || now.monotonicNs < grace
        var measures = minBytes > 1 && !isExpired
        var pass = visitPartitions(onlyMeasures: measures, waits: waits, now)
        if measures, pass.bytes >= minBytes || pass.mustRespond {
            measures = false
            pass = visitPartitions(onlyMeasures: false, waits: waits, now)
        }
        let isSatisfied = !measures && pass.records > 0
        let wantsMore = !isExpired && (minBytes > 0 || pass.isBusy)
        guard !isSatisfied, !pass.mustRespond, waits, wantsMore || pass.isBusy else {
            if isExpired, hasWaited { loop.shares.counters.expiredFetches += 1 }
            return respond(now)
        }
        let alarm = isExpired ? grace : hasWaited ? nil : deadline
        hasWaited = true
        loop.delayed.resume(self, whenWoken: ticket, orAt: alarm)
    }

    private var maxBytes: Int {
        min(
            Int(min(request.maxBytes, caller.loop.view.settings.fetchMaxBytes)),
            limit?.burst ?? .max)
    }

    private func visitPartitions(onlyMeasures: Bool, waits: Bool, _ now: ClockReading) -> Pass {
        var pass = Pass()
        for index in items.indices where items[index].error == nil {
            guard pass.records < request.maxRecords else { break }
            let attempt = ShareAttempt(
                request: AcquireRequest(
                    member: member, maxRecords: Int64(request.maxRecords) - pass.records,
                    batchSize: Int64(request.batchSize),
                    isRecordLimit: request.shareAcquireMode == 1
                ), maxBytes: max(0, maxBytes - pass.bytes), mayExceedMaxBytes: pass.records == 0,
                onlyMeasures: onlyMeasures, ticket: ticket, waits: waits && pass.records == 0)
            let outcome = acquire(attempt, from: &items[index], now)
            items[index].isWaiting = attempt.waits && outcome.keepsWaiting
            switch outcome {
            case .acquired(let records, let selection):
                items[index].acquired = (records, selection)
                pass.records += selection.count
                pass.bytes += records.byteCount
            case .available(let bytes): pass.bytes = pass.bytes.saturatingSum(bytes)
            case .none(let isBusy): pass.isBusy = pass.isBusy || isBusy
            case .notMember, .unloaded: pass.mustRespond = true
            case .failed(var error):
                if error.code == .unknownTopicID, items[index].wasKnown {
                    error.code = .unknownTopicOrPartition
                }
                items[index].error = error
                // A lasting error of one partition must not turn the others into a busy loop.
                if hasWaited || error.code == .notLeaderOrFollower { pass.mustRespond = true }
            }
        }
        if items.allSatisfy({ $0.error != nil }) { pass.mustRespond = true }
        return pass
    }

    /// Tries one partition, first loading and joining its share-partition as needed.
    private func acquire(_ attempt: ShareAttempt, from item: inout Item, _ now: ClockReading)
        -> ShareOutcome
    {
        let loop = caller.loop
        let id = item.id
        func isInSession() -> Bool {
            caller.registry.withSessions { $0.includes(id, caller.key, member: member) }
        }
        // The longest sequence is: join, find the state reset, load it again, join, acquire.
        for _ in 0..<5 {
            let cell: ShareCell
            do {
                cell =
                    if let known = item.cell { known } else {
                        try caller.sharePartition(id, now: now)
                    }
            } catch {
                return .failed(error)
            }
            item.cell = cell
            let driver = ShareDriver(cell, on: loop)
            switch driver.run(now, { $0.acquire(attempt, now: now) }) {
            case .unloaded: item.cell = nil
            case .notMember:
                guard isInSession() else { return .notMember }
                driver.run(now) { $0.join(member) }
                // Another loop may have closed the session meanwhile, and missed this member.
                if !isInSession() {
                    driver.run(now) { $0.leave(member, releasing: false, now: now) }
                }
            case let outcome: return outcome
            }
        }
        return .unloaded
    }

    private func stopWaiting(_ now: ClockReading) {
        for item in items where item.isWaiting {
            guard let cell = item.cell else { continue }
            ShareDriver(cell, on: caller.loop).run(now) { $0.stopWaiting(ticket) }
        }
    }

    private func respond(_ now: ClockReading) {
        let loop = caller.loop
        stopWaiting(now)
        let failed = items.filter { $0.error != nil }.map(\.id)
        if !failed.isEmpty {
            loop.shares.counters.failedFetches += 1
            caller.registry.withSessions { $0.reportAgain(Set(failed), caller.key) }
        }
        for item in items {
            guard let bytes = item.acquired?.records.byteCount, let cell = item.cell else {
                continue
            }
            loop.traffic.countSent(bytes: bytes, from: cell.partition)
            if let limit { limit.bucket.use(bytes, rate: limit.rate, now: now) }
        }
        guard let context = loop.delayed.remove(ticket)?.context else { return }
        var builder = ShareResponses(caller)
        var (response, slices) = builder.fetchResponse(items, outcomes)
        response.throttleTimeMs = max(throttleMs, context.throttleMs)
        loop.countError(in: response, to: context)
        loop.respond(to: context, partitions: 4 + 2 * items.count, slices: slices) {
            writer throws(WireError) in
            try response.encode(to: &writer, version: context.apiVersion)
        }
    }
}
