import KafkaWire
import LogStorage
import NodeStatus
import RecordDigests

/// When a comparison started, which decides the requests that its verdict satisfies.
struct ComparisonStart {
    /// The value of `martlet.scrub.request` then.
    let request: String?
    let monotonicNs: Int64

    /// Takes the current values.
    init(_ host: any ComparisonHost) {
        request = host.settings.request
        monotonicNs = host.nowNs
    }
}

/// A replica's side of comparisons: at most one session for each partition, and one scan at a time,
/// which bounds their memory.
final class ComparisonSessions {
    /// Receives the reply to a request.
    typealias Respond = (ComparisonReply) -> Void

    /// How long a session lasts without a request, in ms.
    static let leaseMs: Int64 = 45_000
    /// How long a scan waits for the high watermark, and how often it checks, in ms.
    private static let catchUpMs: Int64 = 10_000
    private static let catchUpPauseMs: Int64 = 20
    /// The bytes that a step digests, and the share of a second's bytes that it aims for.
    private static let stepBytes = (64 << 10)...(1 << 20)
    private static let stepsPerSecond: Int64 = 50
    /// How late a step may be without lowering the rate, in ns.
    private static let slackNs: Int64 = 25_000_000

    private final class Session {
        let id: UInt64
        let log: any ComparedLog
        let start: ComparisonStart
        var renewedNs: Int64
        /// The scan that is queued or running, and since when it has waited for records.
        var scan: DigestScan?
        var behindSinceNs: Int64?
        var result: ComparisonReply?
        /// The request that waits for the result, and the number of such requests so far.
        var waiter: Respond?
        var pollCount = 0

        init(id: UInt64, log: any ComparedLog, start: ComparisonStart) {
            self.id = id
            self.log = log
            self.start = start
            renewedNs = start.monotonicNs
        }

        /// Passes a reply to the waiting request, if any, which may send the next one at once.
        func respond(_ reply: ComparisonReply) {
            let current = waiter
            waiter = nil
            current?(reply)
        }
    }

    private unowned let host: any ComparisonHost
    private var sessions: [ComparedPartition: Session] = [:]
    /// The partitions whose scans wait for a step. The first one keeps its turn.
    private var queue: [ComparedPartition] = []
    private var isScanning = false
    /// When the rate allows the next step, in monotonic ns.
    private var paidNs = Int64.min

    /// Starts without sessions.
    init(_ host: any ComparisonHost) { self.host = host }

    /// Returns the start of the session that `request` belongs to, if that is open.
    func start(of request: ComparisonRequest) -> ComparisonStart? { session(of: request)?.start }

    /// Performs a step, and calls `respond` exactly once.
    ///
    /// - Parameter differedFrom: the first offset of the partition's recorded differences.
    func serve(_ request: ComparisonRequest, differedFrom: Offset?, _ respond: @escaping Respond) {
        let partition = request.partition
        let session = session(of: request)
        session?.renewedNs = host.nowNs
        switch (request.step, session) {
        case (.prepare, _):
            respond(prepare(partition, id: request.session, differedFrom: differedFrom))
        case (.end, _):
            if session != nil { close(partition) }
            respond(.ended)
        case (_, nil): respond(.failed(reason: "it has restarted, or its session has expired"))
        case (.digest(let query), let session?):
            session.scan = DigestScan(session.log, query)
            session.result = nil
            session.behindSinceNs = nil
            if !queue.contains(partition) {
                queue.insert(partition, at: host.isAwaited(partition) ? 0 : queue.count)
            }
            wait(for: session, respond)
            scanNext()
        case (.poll, let session?): wait(for: session, respond)
        case (.upload(let offset), let session?):
            respond(.uploads(session.log.uploadAgain(from: offset)))
        }
    }

    private func session(of request: ComparisonRequest) -> Session? {
        sessions[request.partition].flatMap { $0.id == request.session ? $0 : nil }
    }

    private func prepare(_ partition: ComparedPartition, id: UInt64, differedFrom: Offset?)
        -> ComparisonReply
    {
        if sessions[partition] == nil {
            guard !host.isRepairing(partition) else { return .busy }
            guard let log = host.log(of: partition) else {
                return .failed(reason: DigestScan.offline)
            }
            sessions[partition] = Session(id: id, log: log, start: ComparisonStart(host))
            log.setCleanerPaused(true)
            expire(partition, id: id, afterMs: Self.leaseMs)
        }
        guard let session = sessions[partition], session.id == id else { return .busy }
        let wasCleaned = session.log.wasCleaned
        let reply = session.log.withLog { log, highWatermark -> ComparisonReply in
            guard !log.hasDamage else { return .failed(reason: DigestScan.damaged) }
            // After a restart, the high watermark may be below records that the cleaner has seen.
            return .prepared(
                LogExtent(
                    start: log.localStartOffset,
                    end: max(highWatermark, log.activeSegmentBaseOffset),
                    isCompacted: log.config.compact, wasCleaned: wasCleaned,
                    differedFrom: differedFrom,
                    remoteStart: log.config.isUploaded ? log.logStartOffset : nil))
        }
        return reply ?? .failed(reason: DigestScan.offline)
    }

    private func expire(_ partition: ComparedPartition, id: UInt64, afterMs: Int64) {
        host.after(ms: afterMs) { [self] in
            guard let session = sessions[partition], session.id == id else { return }
            let leftMs = Self.leaseMs - (host.nowNs - session.renewedNs) / 1_000_000
            if leftMs > 0 { expire(partition, id: id, afterMs: leftMs) } else { close(partition) }
        }
    }

    private func close(_ partition: ComparedPartition) {
        guard let session = sessions.removeValue(forKey: partition) else { return }
        session.log.setCleanerPaused(false)
        finish(session, of: partition, with: .failed(reason: "its session has ended"))
    }

    private func wait(for session: Session, _ respond: @escaping Respond) {
        if let result = session.result { return respond(result) }
        let earlier = exchange(&session.waiter, with: respond)
        session.pollCount += 1
        host.after(ms: ComparisonRequest.pollMs) { [weak session, count = session.pollCount] in
            guard let session, session.pollCount == count else { return }
            session.respond(.pending)
        }
        earlier?(.pending)
    }

    private func finish(
        _ session: Session, of partition: ComparedPartition, with reply: ComparisonReply
    ) {
        queue.removeAll { $0 == partition }
        session.scan = nil
        session.result = reply
        session.respond(reply)
    }

    // MARK: Scans

    private func scanNext() {
        guard !isScanning, let partition = queue.first, let session = sessions[partition],
            let scan = session.scan
        else { return }
        isScanning = true
        // A reassignment would take days at the rate of a background scrub.
        let rate = host.isAwaited(partition) ? .max : host.settings.bytesPerSecond
        let share = Int(clamping: rate / Self.stepsPerSecond)
        let maxBytes = min(max(share, Self.stepBytes.lowerBound), Self.stepBytes.upperBound)
        paidNs = max(paidNs, host.nowNs - Self.slackNs)
        host.inBackground({ scan.step(maxBytes: maxBytes) }) { [self] step in
            paidNs += Int64(step.bytes) * 1_000_000_000 / rate
            var pauseMs = (paidNs - host.nowNs) / 1_000_000
            if case .behind = step.outcome { pauseMs = max(pauseMs, Self.catchUpPauseMs) }
            if session.scan === scan { apply(step.outcome, to: session, of: partition) }
            let resume = { [self] in
                isScanning = false
                scanNext()
            }
            if pauseMs > 0 { host.after(ms: pauseMs, resume) } else { resume() }
        }
    }

    private func apply(
        _ outcome: DigestScan.Outcome, to session: Session, of partition: ComparedPartition
    ) {
        let reply: ComparisonReply
        switch outcome {
        case .again:
            session.behindSinceNs = nil
            return
        case .behind:
            let since = session.behindSinceNs ?? host.nowNs
            session.behindSinceNs = since
            guard host.nowNs - since > Self.catchUpMs * 1_000_000 else {
                queue.removeAll { $0 == partition }
                return queue.append(partition)
            }
            reply = .failed(reason: "its high watermark is behind the other replicas")
        case .damaged(let offset, let reason):
            host.reportDamage(of: partition, at: offset, reason: reason)
            reply = .failed(reason: DigestScan.damaged)
        case .failed(let reason): reply = .failed(reason: reason)
        case .complete(let digests): reply = .digests(digests)
        }
        finish(session, of: partition, with: reply)
    }
}
