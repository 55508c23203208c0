import BrokerMetrics
import ClusterController
import KafkaWire
import RemoteLog

/// One attempt to take a recovery point. All brokers finish a step before any starts the next,
/// which orders the captures without a clock (ADR 61).
final class PointRound {
    /// Sends a step to a broker.
    typealias Send = (PointStep, _ broker: Int32, @escaping StoreClient.Then<PointProgress>) -> Void
    /// A point in the store.
    typealias Stored = (entry: ClusterObjects.Point, point: RecoveryPoint)

    /// The number of points that are kept. A copy of the store may lack objects of the newest.
    static let keptPoints = 2
    /// The time after which the uploads of a round are abandoned, so that cleaners continue, in ms.
    static let maxUploadMs: Int64 = 3_600_000
    private static let polls = Backoff(first: 10, longest: 1000)

    /// When the round started, in monotonic ms.
    let startMs: Int64
    /// The sum of the brokers' last responses.
    private(set) var progress = PointProgress()
    /// Whether the round has got far enough to delay commits or roll segments.
    private(set) var isPrepared = false
    /// `PointScope.omissions`, if the round was requested.
    let omissions: [String]
    /// Called when `progress` has changed.
    var onProgress: () -> Void = {}

    private let context: TieringContext
    private let ownership: StoreOwnership
    private let owner: OwnerToken
    private let isRequested: Bool
    private let send: Send
    private let id: Int64
    private let takenMs: Int64
    private let scope: PointScope
    private let brokers: [Int32]
    private var client: StoreClient { context.scheduler.client() }

    init(
        _ context: TieringContext, _ ownership: StoreOwnership, owner: OwnerToken,
        isRequested: Bool, send: @escaping Send
    ) {
        self.context = context
        self.ownership = ownership
        self.owner = owner
        self.isRequested = isRequested
        self.send = send
        id = Int64(bitPattern: context.random.next())
        startMs = context.scheduler.monotonicMs
        takenMs = context.scheduler.wallMs
        scope = PointScope(context.host, includesDelayed: isRequested)
        omissions = isRequested ? scope.omissions(context.host) : []
        brokers = context.host.image.sortedBrokers.filter { !$0.isFenced }.map(\.id)
    }

    /// Passes the newest point to `then`. That is `previous` if the cluster has not changed.
    func run(after previous: Stored?, then: @escaping StoreClient.Then<Stored>) {
        if let obstacle { return then(.failure(StoreError(.unavailable, obstacle))) }
        let done: StoreClient.Then<Stored> = { [self] result in
            // A broker that misses this step abandons the round when its lease ends.
            for broker in brokers { send(step(.end), broker) { _ in } }
            then(result)
        }
        capture { [self] result in
            result.continuing(done) { metadata in
                awaitUploads(polls: 1) { [self] result in
                    let point = result.tryMap { _ throws(StoreError) in try assemble(metadata) }
                    point.continuing(done) { publish($0, after: previous, then: done) }
                }
            }
        }
    }

    private var obstacle: String? {
        let older = context.host.image.brokers.ids(lacking: SupportedFeatures.recoveryPoints)
        if let broker = older.first {
            return "broker \(broker) does not support recovery points; upgrade or unregister it"
        }
        return scope.offline.map { "\($0) has no leader; martlet doctor shows the remedy" }
    }

    private func step(_ kind: PointStep.Kind, _ argument: Int64 = 0) -> PointStep {
        PointStep(
            kind: kind, coordinator: context.host.nodeID.rawValue, round: id,
            argument: argument)
    }

    private func broadcast(
        _ step: PointStep, receive: @escaping (PointProgress) -> Void = { _ in },
        then: @escaping StoreClient.Then<Void>
    ) {
        guard context.host.pointCoordinator == step.coordinator else {
            return then(.failure(StoreError(.unavailable, "another broker takes the points")))
        }
        inParallel(brokers, limit: brokers.count) { [send] broker, done in
            send(step, broker) { result in
                let named = result.mapError { StoreError($0.kind, "broker \(broker): \($0)") }
                done(named.map(receive))
            }
        } then: {
            then($0)
        }
    }

    /// Captures the ends, and then the metadata.
    private func capture(then: @escaping StoreClient.Then<ClusterBackup>) {
        let stages = Set(scope.topics.flatMap(\.stages).map(\.rawValue)).sorted()
        let steps =
            [step(isRequested ? .prepareAll : .prepare, scope.digest), step(.hold)]
            + stages.map { step(.capture, $0) } + [step(.release)]
        inParallel(steps, limit: 1) { [self] step, done in
            if step.kind == .hold { isPrepared = true }
            broadcast(step, then: done)
        } then: { [context] result in
            result.continuing(then) {
                let host = context.host
                context.scheduler.inBackground {
                    ClusterBackup(
                        host.image, clusterID: host.clusterID,
                        offset: host.imageOffset.rawValue)
                } then: {
                    then(.success($0))
                }
            }
        }
    }

    /// Polls all brokers, which also renews the leases of those that have finished.
    private func awaitUploads(polls: Int, then: @escaping StoreClient.Then<Void>) {
        var partitions = Int64(0)
        var bytes = Int64(0)
        var waiting: [String] = []
        broadcast(step(.upload)) { [self] reported in
            if let partition = reported.waitingFor { waiting.append(partition) }
            partitions = partitions.saturatingSum(reported.pendingPartitions)
            bytes = bytes.saturatingSum(reported.pendingBytes)
            progress.ends.merge(reported.ends) { $1 }
        } then: { [self] result in
            result.continuing(then) {
                progress.pendingPartitions = partitions
                progress.pendingBytes = bytes
                // The longest description is the most likely to have a reason.
                progress.waitingFor = waiting.max { ($0.utf8.count, $0) < ($1.utf8.count, $1) }
                onProgress()
                guard partitions > 0 else { return then(result) }
                guard context.scheduler.monotonicMs - startMs < Self.maxUploadMs else {
                    let reason =
                        "\(bytes) bytes were not uploaded within an hour; check "
                        + "remote.log.manager.copy.max.bytes.per.second"
                    return then(.failure(StoreError(.unavailable, reason)))
                }
                context.scheduler.after(ms: Self.polls.delay(after: polls)) { [self] in
                    awaitUploads(polls: polls + 1, then: then)
                }
            }
        }
    }

    private func assemble(_ metadata: ClusterBackup) throws(StoreError) -> RecoveryPoint {
        var point = RecoveryPoint(metadata: metadata, topics: [:])
        for topic in scope.topics.map(\.image) {
            let ends = (0..<Int32(topic.partitions.count)).compactMap {
                progress.ends[BucketLayout(topicID: topic.id, partition: $0)]
            }
            guard ends.count == topic.partitions.count else {
                throw StoreError(.unavailable, "a leader of topic \(topic.name) is fenced")
            }
            point.topics[topic.id] = ends
        }
        return point
    }

    // MARK: Publishing

    private func publish(
        _ point: RecoveryPoint, after previous: Stored?, then: @escaping StoreClient.Then<Stored>
    ) {
        client.listCluster(ClusterObjects.Point.prefix) { [self] result in
            result.continuing(then) { objects in
                // Pins without a point may be those of a write that is still in flight.
                let newest = (objects.pointPins + objects.points).max()
                if let previous, objects.points.last == previous.entry,
                    newest?.pins == previous.entry.pins,
                    previous.point.topics == point.topics,
                    previous.point.metadata.hasSameContent(as: point.metadata)
                {
                    // A point that has lasted a whole interval needs no fallback.
                    let kept = isRequested ? Self.keptPoints : 1
                    return prune(objects, keeping: kept) { then($0.map { previous }) }
                }
                write(point, after: newest) { [self] result in
                    result.continuing(then) { entry in
                        prune(objects, keeping: Self.keptPoints - 1) {
                            then($0.map { (entry, point) })
                        }
                    }
                }
            }
        }
    }

    private func write(
        _ point: RecoveryPoint, after newest: ClusterObjects.Point?,
        then: @escaping StoreClient.Then<ClusterObjects.Point>
    ) {
        let entry = ClusterObjects.Point(
            owner: owner, offset: point.metadata.metadataOffset,
            sequence: (newest?.sequence ?? 0).saturatingSum(1), takenMs: takenMs)
        ownership.confirm { [self] result in
            result.continuing(then) {
                guard ownership.token == owner, newest.map({ $0 < entry }) ?? true else {
                    let reason = "the store has a point with newer metadata than this broker's"
                    return then(.failure(StoreError(.unavailable, reason)))
                }
                protect(point, as: entry) { [self] result in
                    result.continuing(then) {
                        client.put(point, as: entry) { then($0.map { entry }) }
                    }
                }
            }
        }
    }

    /// Stores the pins, and then checks that no leader can have missed them. After that, the point
    /// is complete whenever its write takes effect.
    private func protect(
        _ point: RecoveryPoint, as entry: ClusterObjects.Point,
        then: @escaping StoreClient.Then<Void>
    ) {
        guard let pins = point.pins else { return broadcast(step(.verify), then: then) }
        var epochs: [BucketLayout: LeaderEpoch] = [:]
        for topic in scope.topics.filter(\.isPinned).map(\.image) {
            for (index, partition) in topic.partitions.enumerated() {
                let layout = BucketLayout(topicID: topic.id, partition: Int32(index))
                epochs[layout] = LeaderEpoch(partition.leaderEpoch)
            }
        }
        inSequence(
            [
                { [self] in client.put(pins, as: entry.pins, then: $0) },
                { [self] in broadcast(step(.verify), then: $0) },
                { [self] in client.checkPins(of: point, epochs: epochs, then: $0) },
            ], then: then)
    }

    private func prune(
        _ objects: ClusterObjects, keeping count: Int, then: @escaping StoreClient.Then<Void>
    ) {
        let kept = objects.points.suffix(count).filter { $0.owner == owner }.map(\.pins)
        let all = objects.pointOrigins + objects.points + objects.pointPins
        let keys = all.filter { !kept.contains($0.pins) }.map(\.key)
        guard !keys.isEmpty else { return then(.success(())) }
        sometimes(.tierPointsPruned)
        client.delete(keys) { [context] result in
            // The point is complete, and the next round repeats the deletion.
            if case .failure(let error) = result {
                context.host.report(
                    .upload(.deletionFailed(count: keys.count, reason: error.description)))
            }
            then(.success(()))
        }
    }
}
