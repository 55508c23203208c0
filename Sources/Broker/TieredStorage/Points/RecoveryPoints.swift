import BrokerMetrics
import ClusterController
import ClusterPeers
import KafkaConfig
import KafkaProtocol
import KafkaWire
import NodeStatus
import RemoteLog

/// Decides when the coordinating broker takes a recovery point, and reports its age (ADR 61).
package final class RecoveryPoints {
    /// The status, for other threads.
    struct Report: Sendable {
        fileprivate var status = RecoveryPointStatus()
        /// The monotonic time in ms from which the age counts.
        fileprivate var sinceMs: Int64

        /// Returns the status at a monotonic time in ms.
        func at(_ nowMs: Int64) -> RecoveryPointStatus {
            var current = status
            current.ageMs = max(0, nowMs.saturatingDifference(sinceMs))
            return current
        }
    }

    /// The state of one period as the coordinator.
    private final class Term {
        var report: Report
        /// The owner whose points have been listed.
        var owner: OwnerToken?
        var newest: PointRound.Stored?
        /// Whether a point is due whatever the age, which may stem from another node's clock.
        var isOverdue = false
        /// When an early point is due, and when the last one started.
        var earlyMs: (next: Int64?, last: Int64) = (nil, .min)
        /// `PointProgress.waitingFor` of the round in progress.
        var waitingFor: String?
        var failures = 0
        var retryMs = Int64.min
        /// The backup requests by id, and when each was last repeated.
        var requests: [String: (isDone: Bool, seenMs: Int64)] = [:]
        /// The topics that the last requested point omits.
        var omissions: [String] = []

        init(nowMs: Int64) { report = Report(sinceMs: nowMs) }

        var waiting: [String] { requests.filter { !$0.value.isDone }.map(\.key) }
    }

    /// The maximum number of backup requests at a time.
    static let maxRequests = 1000
    /// The maximum length of a backup request's id, in bytes.
    package static let maxRequestIDBytes = 64
    /// The time after which a backup request that is not repeated is dropped, in ms.
    private static let requestLifetimeMs: Int64 = 60_000
    /// The shortest interval that is derived from the upload intervals, in ms.
    private static let minDerivedIntervalMs: Int64 = 1000
    /// The longest wait for a share group's other partitions before an early point, in ms.
    private static let earlyDelayMs: Int64 = 5000

    private let participant: PointParticipant
    private let context: TieringContext
    private let ownership: StoreOwnership
    private var term: Term?
    private var timer: StoreScheduler.Ticket?
    private var isBusy = false
    private var calls = PeerCalls<StoreClient.Then<PointProgress>>()
    /// The metadata from which the interval was derived.
    private var intervalSource: (configs: ConfigsImage, topics: Int)?
    private var nowMs: Int64 { context.scheduler.monotonicMs }

    init(_ context: TieringContext, ownership: StoreOwnership, uploads: NodeUploads) {
        self.context = context
        self.ownership = ownership
        participant = PointParticipant(context, uploads: uploads)
    }

    /// Describes a partition whose upload the round in progress is waiting for.
    package var waitingFor: String? { term?.waitingFor }

    /// Handles a new view, or a change of the store's ownership.
    func viewChanged() {
        guard context.host.stores.own != nil else { return }
        let host = context.host
        if host.pointCoordinator != host.nodeID.rawValue {
            term = nil
            intervalSource = nil
        } else if intervalSource?.configs != host.image.configs
            || intervalSource?.topics != host.image.topics.count
        {
            term = term ?? Term(nowMs: nowMs)
            intervalSource = (host.image.configs, host.image.topics.count)
            term?.report.status.intervalMs = configuredIntervalMs()
        }
        schedule()
    }

    /// Requests an early point, because a share-partition has got its first start offset. After a
    /// restore without it, the group would skip the waiting records.
    package func hasten() {
        guard let coordinator = context.host.pointCoordinator else { return }
        // If the request is lost, the next periodic point has the offset.
        send(PointStep(kind: .hasten, coordinator: coordinator, round: 0), to: coordinator) { _ in }
    }

    /// Handles a request of this broker or another.
    package func perform(_ step: PointStep, then: @escaping StoreClient.Then<PointProgress>) {
        guard step.kind == .hasten else { return participant.perform(step, then: then) }
        if let term, term.earlyMs.next == nil {
            let delay = min(Self.earlyDelayMs, context.number(.remoteLogManagerTaskIntervalMs))
            let earliest = term.earlyMs.last.saturatingSum(term.report.status.intervalMs / 4)
            term.earlyMs.next = max(nowMs + delay, earliest)
            schedule()
        }
        then(.success(PointProgress()))
    }

    /// Registers or repeats a backup request. Returns `nil` unless this broker is the coordinator.
    package func request(_ id: String) -> Result<RecoveryPointStatus?, StoreError> {
        guard let term else { return .success(nil) }
        if term.requests[id] == nil {
            dropExpiredRequests(term)
            guard term.requests.count < Self.maxRequests else {
                let reason = "\(Self.maxRequests) backups were requested within a minute; try later"
                return .failure(StoreError(.rejected, reason))
            }
            term.retryMs = .min
        }
        term.requests[id, default: (false, 0)].seenMs = nowMs
        schedule()
        var status = term.report.at(nowMs)
        status.isBackedUp = term.requests[id]?.isDone == true
        if status.isBackedUp {
            status.omittedCount = Int64(term.omissions.count)
            status.omitted = Array(term.omissions.prefix(RecoveryPointStatus.maxOmitted))
        }
        return .success(status)
    }

    private func dropExpiredRequests(_ term: Term) {
        term.requests = term.requests.filter { nowMs - $0.value.seenMs < Self.requestLifetimeMs }
    }

    private func configuredIntervalMs() -> Int64 {
        let configured = context.number(.martletRemoteRecoveryPointIntervalMs)
        guard configured < 0 else { return configured }
        let shortest = PointScope(context.host, includesDelayed: false).uploadIntervalMs
        return max(
            shortest ?? context.number(.martletRemoteUploadIntervalMs),
            min(Self.minDerivedIntervalMs, context.number(.remoteLogManagerTaskIntervalMs)))
    }

    /// Publishes the status, and sets the timer for the next work.
    private func schedule() {
        if let timer { context.scheduler.cancel(timer) }
        timer = nil
        defer { context.metrics.set(recoveryPoint: term?.report) }
        guard let term, !isBusy else { return }
        guard let owner = ownership.token else {
            term.report.status.problem = ownership.pause.description
            return
        }
        if term.failures == 0 { term.report.status.problem = nil }
        let interval = term.report.status.intervalMs
        var due = nowMs
        if term.owner == owner, term.waiting.isEmpty {
            guard interval > 0 else { return }
            // Starting early leaves time for the uploads, and precedes the partitions' own rolls.
            if !term.isOverdue { due = term.report.sinceMs.saturatingSum(interval - interval / 10) }
            due = min(due, term.earlyMs.next ?? .max)
        }
        let delay = max(due, term.retryMs).saturatingDifference(nowMs)
        timer = context.scheduler.after(ms: delay) { [self] in
            isBusy = true
            guard term.owner != owner else { return takePoint(term, owner) }
            findNewest(term, owner) { [self] in finish(term, $0.map { term.owner = owner }) }
        }
    }

    /// Reads the age from the store, so that a restart does not reset it.
    private func findNewest(
        _ term: Term, _ owner: OwnerToken, then: @escaping StoreClient.Then<Void>
    ) {
        let client = context.scheduler.client()
        client.listCluster { [self] result in
            result.continuing(then) { objects in
                let wallMs = context.scheduler.wallMs
                let newest = objects.points.last { $0.owner == owner }
                let known = newest ?? objects.pointOrigins.first { $0.owner == owner }
                let age = wallMs.saturatingDifference(known?.takenMs ?? wallMs)
                term.report.sinceMs = nowMs.saturatingDifference(max(0, age))
                term.report.status.hasPoint = newest != nil
                term.newest = nil
                term.isOverdue =
                    !objects.points.isEmpty || age < 0 || objects.backups.contains(where: \.isPlan)
                guard known == nil, objects.isOwned(by: owner) else { return then(.success(())) }
                // The points may only be missing, so this must not be a first origin.
                let origin = ClusterObjects.Point(
                    owner: owner, offset: max(1, context.host.imageOffset.rawValue), sequence: 0,
                    takenMs: wallMs)
                client.put(origin.key, [.bytes(ClusterObjects.marker)], then: then)
            }
        }
    }

    private func takePoint(_ term: Term, _ owner: OwnerToken) {
        let served = term.waiting
        if term.earlyMs.next != nil {
            term.earlyMs = (nil, nowMs)
            term.isOverdue = true
        }
        let round = PointRound(context, ownership, owner: owner, isRequested: !served.isEmpty) {
            [unowned self] in send($0, to: $1, then: $2)
        }
        round.onProgress = { [unowned self, unowned round] in
            term.report.status.pendingPartitions = round.progress.pendingPartitions
            term.report.status.pendingBytes = round.progress.pendingBytes
            term.waitingFor = round.progress.waitingFor
            schedule()
        }
        round.run(after: term.newest) { [unowned self] result in
            let outcome = result.map { stored in
                term.newest = stored
                term.isOverdue = false
                term.report.sinceMs = round.startMs
                term.report.status.hasPoint = true
                if !served.isEmpty { term.omissions = round.omissions }
                for id in served { term.requests[id]?.isDone = true }
            }
            finish(term, outcome, wasCostly: round.isPrepared)
        }
    }

    private func finish(_ term: Term, _ result: Result<Void, StoreError>, wasCostly: Bool = false) {
        isBusy = false
        defer { schedule() }
        dropExpiredRequests(term)
        term.report.status.pendingPartitions = 0
        term.report.status.pendingBytes = 0
        term.waitingFor = nil
        guard case .failure(let error) = result else {
            term.failures = 0
            return
        }
        term.failures += 1
        var delay = context.backoffMs(afterFailures: term.failures)
        if wasCostly, term.waiting.isEmpty {
            // Each such attempt may delay commits and upload a segment of every partition.
            let overdue = term.report.at(nowMs).ageMs - term.report.status.intervalMs
            let longer = min(overdue, term.report.status.intervalMs) / 2
            if term.failures > 3 { delay = max(delay, longer) }
        }
        term.retryMs = nowMs.saturatingSum(delay)
        // Any leader change can fail one attempt.
        guard term.failures > 1 else { return }
        term.report.status.problem = error.description
        if term.failures.nonzeroBitCount == 1 || term.failures.isMultiple(of: 32) {
            context.host.report(.storeOwner(.pointFailed(reason: error.description)))
        }
    }

    private func send(
        _ step: PointStep, to broker: Int32, then: @escaping StoreClient.Then<PointProgress>
    ) {
        guard let endpoint = context.host.endpoint(ofPeer: broker) else {
            let unknown = StoreError(.unavailable, "it has no inter-broker listener")
            return broker == context.host.nodeID.rawValue
                ? perform(step, then: then) : then(.failure(unknown))
        }
        let id = calls.add(then)
        let request = DescribeConfigsRequest(status: step.keys, of: broker)
        context.onLoop(0) { loop, _ in
            loop.send(request, to: BrokerID(broker), at: endpoint) { outcome in
                TieringJob { $0.points.received(outcome, for: id) }
            }
        }
    }

    private func received(_ outcome: PeerOutcome, for id: UInt64) {
        calls.take(id)?(Result { () throws(StoreError) in try PointProgress(outcome) })
    }
}
