import BrokerMetrics
import ClusterController
import ClusterPeers
import DequeModule
import KafkaConfig
import KafkaProtocol
import KafkaWire
import MetadataQuorum
import PartitionCells

/// This node's role as the active controller for one epoch. It makes decisions against the metadata
/// as it will be once all appended records are committed.
///
/// The sequence is decide, append, replay, respond after commit (as in `CoordinatorShard`, ADR 4).
/// A decision's records are appended and immediately replayed into the image that the next decision
/// sees. Its response, like every response computed from that image, is sent once the high
/// watermark has passed all records appended before it, so no response exposes state that a
/// failover could undo. On losing leadership, the controller drops the image and fails all pending
/// requests (`resign`).
final class ActiveController {
    /// A metadata change that is appended to the metadata log but not yet known to be committed.
    struct Change {
        /// The offset of its last record.
        let lastOffset: Offset
        /// The image after the change, and the change's delta.
        let image: MetadataImage
        let delta: MetadataDelta
    }
    private struct Held {
        /// The high watermark at which the response may be sent.
        let required: Offset
        let request: any ControllerRequest
        let message: any KafkaMessage
        let sink: ResponseSink
    }
    /// A large request that has steps left, or a request that waits behind one.
    private struct Unfinished {
        /// The high watermark at which the next step may run, so that the followers keep up.
        var required = Offset.zero
        let request: any ControllerRequest
        let context: DecisionContext
        let sink: ResponseSink
        /// `nil` until the request has started.
        var steps: RequestSteps?
    }

    /// Makes decisions against the metadata, including all appended records.
    private(set) var decider: Controller
    let epoch: LeaderEpoch
    var sessions: BrokerSessions
    var suspects: BrokerSuspects
    /// The heartbeats that the event loops have received.
    let inbox: HeartbeatInbox
    var timers: ControllerTimers
    var elections = ComparedElections()
    var impaired = ImpairedDirectories()
    let clock: @Sendable () -> ClockReading
    let quorum: QuorumReplica
    private var random: SplitMix64
    private var changes = Deque<Change>()
    private var held = Deque<Held>()
    private var unfinished = Deque<Unfinished>()
    /// The DeleteTopics responses that wait for their topics, until a monotonic ms (ADR 84).
    private var deletions: [(held: Held, response: DeleteTopicsResponse, untilMs: Int64)] = []
    /// Whether this node has a remote store of its own.
    let hasStore: Bool
    /// The error that stopped writes to the metadata log. It is fatal for the node.
    private(set) var fault: QuorumError?
    let report: @Sendable (NodeEvent) -> Void
    let items: ItemLedger
    /// Whether the metadata has changed since the last check for internal topics that need more
    /// replicas.
    private var mayGrowTopics = true

    /// - Parameters:
    ///   - committed: the state of the whole log, all of which is committed.
    ///   - restarted: a broker whose previous process is known to be gone; it may register
    ///     immediately.
    ///   - snapshotMs: the maximum time between snapshots; 0 for no limit.
    init(
        committed: Controller, quorum: QuorumReplica, random: SplitMix64, restarted: Int32?,
        snapshotMs: Int64, clock: @escaping @Sendable () -> ClockReading,
        environment: NodeEnvironment
    ) {
        let now = clock().monotonicMs
        decider = committed
        epoch = quorum.epoch
        sessions = BrokerSessions(
            image: committed.image, timeoutMs: committed.settings.brokerSessionTimeoutMs, now: now,
            except: restarted,
            intervalMs: committed.brokerConfigs.number(.brokerHeartbeatIntervalMs))
        suspects = BrokerSuspects(
            graceMs: committed.brokerConfigs.number(.martletFastFailoverMs))
        inbox = HeartbeatInbox(lock: environment.makeLock())
        timers = ControllerTimers(committed, snapshotMs: snapshotMs, now: now)
        self.clock = clock
        self.quorum = quorum
        self.random = random
        report = environment.report
        items = environment.items
        hasStore = environment.stores.own != nil
        refreshKRaftVersion()
        elections.schedule(decider, now: now)
    }

    /// Copies the level of `kraft.version` from the quorum, which owns it.
    func refreshKRaftVersion() { decider.settings.kraftVersion = quorum.kraftVersion }

    var image: MetadataImage { decider.image }
    /// The metadata log's end offset, including uncommitted records.
    var endOffset: Offset { quorum.endOffset }

    // MARK: Decisions

    /// Runs a controller operation, appends the metadata records that it produces and returns its
    /// response. If the write to the metadata log fails, the response carries the error.
    func decide<Response: RejectableResponse>(
        _ decision: (Controller, inout SplitMix64) -> Decision<Response>
    ) -> Response {
        let decided = decision(decider, &random)
        var response = decided.response
        let error = write(decided.records, isAtomic: decided.isAtomic)
        if error != .none { response.fail(error) }
        return response
    }

    /// Appends records to the metadata log and immediately applies them to the active controller's
    /// image, so that later requests see them before they are committed.
    ///
    /// - Parameter isAtomic: whether the records must become visible all together, and so form one
    ///   batch.
    func write(_ records: [MetadataRecord], isAtomic: Bool = true) -> KafkaError {
        guard fault == nil else { return .kafkaStorageError }
        let size = isAtomic ? max(1, records.count) : Controller.maxRecordsPerRequest
        for start in stride(from: 0, to: records.count, by: size) {
            let error = append(Array(records[start..<min(start + size, records.count)]))
            if error != .none { return error }
        }
        return .none
    }

    /// Returns the version in which to encode `records`. The first batch of a log sets it, and in a
    /// restored cluster also holds the partitions.
    private func metadataVersion(for records: [MetadataRecord]) -> MetadataVersion {
        if let version = image.features.metadataVersion { return version }
        for case .featureLevelRecord(let feature) in records
        where feature.name == MetadataVersion.featureName {
            if let version = MetadataVersion(rawValue: feature.featureLevel) { return version }
        }
        return image.metadataVersion
    }

    private func append(_ records: [MetadataRecord]) -> KafkaError {
        let version = metadataVersion(for: records)
        let lastOffset: Offset
        do throws(QuorumError) {
            lastOffset = try quorum.append(records, now: clock()) {
                version.version(of: $0)
            }
        } catch .notLeader {
            return .notController
        } catch {
            report(.controller(.metadataNotWritten(what: "a metadata change", reason: "\(error)")))
            guard error.isDiskError else { return .unknownServerError }
            fault = error
            return .kafkaStorageError
        }
        var delta = MetadataDelta()
        var unclean: [PartitionChangeRecord] = []
        for record in records {
            let elections = delta.uncleanElections
            do throws(ReplayError) {
                try decider.image.replay(record, noting: &delta)
            } catch {
                preconditionFailure(
                    "a record that the controller generated cannot be applied to the metadata "
                        + "image: \(error)")
            }
            if delta.uncleanElections > elections, case .partitionChangeRecord(let change) = record
            {
                unclean.append(change)
            }
        }
        reportUncleanElections(unclean)
        changes.append(Change(lastOffset: lastOffset, image: image, delta: delta))
        if !mayGrowTopics { mayGrowTopics = affectsInternalTopics(delta) }
        let now = clock().monotonicMs
        timers.recordWrite(now)
        if !delta.isEmpty { elections.schedule(decider, now: now) }
        return .none
    }

    /// Reports elections, one event for all partitions with the same leader and replicas.
    private func reportUncleanElections(_ elections: [PartitionChangeRecord]) {
        var groups: [[Int32]: [String]] = [:]
        // A reassignment may end by electing the replica that joins the ISR in the same record.
        for change in elections
        where change.addingReplicas == nil || change.leaderRecoveryState == 1 {
            guard let topic = image.topics[change.topicID],
                let partition = topic[change.partitionID]
            else { continue }
            groups[[change.leader] + partition.replicas.sorted(), default: []]
                .append("\(topic.name)-\(partition.id)")
        }
        for (brokers, names) in groups.sorted(by: { $0.key.lexicographicallyPrecedes($1.key) }) {
            let replicas = Array(brokers.dropFirst())
            report(
                .controller(
                    .uncleanElection(partitions: names, leader: brokers[0], replicas: replicas)))
        }
    }

    /// Returns whether a change may let internal topics grow. ISR changes of other topics, which
    /// are the most frequent records, do not.
    private func affectsInternalTopics(_ delta: MetadataDelta) -> Bool {
        if !delta.brokers.isEmpty || !delta.configs.isEmpty { return true }
        if delta.features || !delta.deletedTopics.isEmpty { return true }
        return InternalTopic.allCases.contains { topic in
            image.topics.id(of: topic.name).flatMap { delta.changedPartitions[$0] } != nil
        }
    }

    /// Adds replicas to internal topics as joining brokers make that possible. Returns `false` if
    /// there is nothing to change.
    func growInternalTopics() -> Bool {
        guard mayGrowTopics else { return false }
        mayGrowTopics = false
        let decision = decider.growInternalTopics(using: &random)
        guard !decision.records.isEmpty else { return false }
        for topic in decision.response {
            report(.controller(.internalTopicGrown(topic.name)))
        }
        return write(decision.records, isAtomic: decision.isAtomic) == .none
    }

    // MARK: After the commit

    /// Handles `request` and holds its response for `sink` until all records appended so far are
    /// committed.
    func respond(
        _ request: any ControllerRequest, _ context: DecisionContext, for sink: ResponseSink
    ) {
        let work = Unfinished(request: request, context: context, sink: sink)
        // A client may pipeline requests that depend on each other, so they keep their order.
        guard unfinished.isEmpty || request.keepsClusterAvailable else {
            return unfinished.append(work)
        }
        runStep(of: work)
    }

    /// Whether `continueRequest` has work.
    var hasDueStep: Bool { unfinished.first.map { $0.required <= quorum.highWatermark } ?? false }

    /// Runs the next step of the oldest unfinished request. Requires `hasDueStep`.
    func continueRequest() { runStep(of: unfinished.removeFirst()) }

    private func runStep(of work: consuming Unfinished) {
        let request = work.request
        work.steps = work.steps ?? request.steps(for: decider, work.context)
        guard let steps = work.steps else {
            return hold(request.response(by: self, work.context), to: request, for: work.sink)
        }
        if let message = steps(self) { return hold(message, to: request, for: work.sink) }
        work.required = endOffset
        unfinished.prepend(work)
    }

    private func hold(
        _ message: any KafkaMessage, to request: any ControllerRequest, for sink: ResponseSink
    ) {
        let next = Held(required: endOffset, request: request, message: message, sink: sink)
        guard let request = request as? DeleteTopicsRequest,
            let response = message as? DeleteTopicsResponse, decider.awaitsDeletions(in: response)
        else { return held.append(next) }
        let delayMs = Controller.responseDelayMs(of: request)
        deletions.append((next, response, clock().monotonicMs + delayMs))
    }

    /// When the first waiting DeleteTopics response times out, in monotonic ms.
    var nextDeletionTimeout: Int64 { deletions.map(\.untilMs).min() ?? .max }

    /// Queues the DeleteTopics responses whose topics are gone, or that have timed out.
    private func releaseDeletions() {
        for waiting in exchange(&deletions, with: []) {
            let (next, response, untilMs) = waiting
            if clock().monotonicMs < untilMs, decider.awaitsDeletions(in: response) {
                deletions.append(waiting)
                continue
            }
            let message = decider.timingOutDeletions(in: response)
            held.append(
                Held(required: endOffset, request: next.request, message: message, sink: next.sink))
        }
    }

    /// Removes and returns the committed change whose last record is at `offset`, or `nil` if an
    /// earlier controller wrote that record.
    func takeChange(endingAt offset: Offset) -> Change? {
        guard let first = changes.first, first.lastOffset == offset else { return nil }
        return changes.removeFirst()
    }

    /// Removes and returns the next response that may be sent.
    func nextResponse(
        at highWatermark: Offset
    ) -> (sink: ResponseSink, message: any KafkaMessage)? {
        releaseDeletions()
        guard let first = held.first, first.required <= highWatermark else { return nil }
        held.removeFirst()
        return (first.sink, first.message)
    }

    /// Fails all pending requests. It is unknown whether their changes will be committed, or the
    /// changes on which a rejection was based.
    func resign(_ error: KafkaError) -> [(sink: ResponseSink, message: any KafkaMessage)] {
        inbox.setLease(until: .min)
        held += exchange(&deletions, with: []).map(\.held)
        var rejected: [(sink: ResponseSink, message: any KafkaMessage)] = []
        while let next = held.first {
            sometimes(.answerLostWithLeadership)
            held.removeFirst()
            rejected.append((next.sink, next.request.errorResponse(error)))
        }
        return rejected
            + exchange(&unfinished, with: []).map { ($0.sink, $0.request.errorResponse(error)) }
    }
}
