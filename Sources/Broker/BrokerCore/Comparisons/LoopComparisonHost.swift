import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import NodeStatus
import PartitionCells
import ReplicaComparison

/// Runs the broker's `ComparisonAgent`, and gives it the services of the first event loop.
final class LoopComparisonHost: ComparisonHost {
    private unowned let loop: BrokerLoop
    private let board: ComparisonBoard
    private lazy var agent = ComparisonAgent(self, findings: board.stored)
    /// Every callback sets it before it runs.
    private var now = ClockReading(wallMs: 0, monotonicNs: 0)

    init(_ loop: BrokerLoop, _ board: ComparisonBoard) {
        self.loop = loop
        self.board = board
    }

    /// Starts this loop's truncations and, on the first loop, passes the messages to the agent.
    func wake(now: ClockReading) {
        for order in board.takeTruncations(of: loop.index) {
            loop.fetchers.truncate(order.key, of: order.fetcher, to: order.offset, on: loop)
        }
        guard loop.index == WaitTicket.comparisons.loop else { return }
        self.now = now
        board.deliver { message in
            switch message {
            case .resume: agent.resume()
            case .pass(let partitions, let topic, let isRequested):
                agent.startPass(over: partitions, topic: topic, isRequested: isRequested)
            case .compare(let partition):
                agent.compareNow(partition) { [board] in board.compared(partition) }
            case .request(let request, let id, let waiter):
                agent.serve(request) { [board, unowned loop] reply in
                    board.reply(reply, to: id)
                    loop.emit(.wake([waiter]))
                }
            }
        }
    }

    var nodeID: BrokerID { loop.view.settings.nodeID }
    var nowNs: Int64 { now.monotonicNs }
    var settings: ComparisonSettings {
        let configs = loop.view.controller.brokerConfigs
        return ComparisonSettings(
            request: configs.text(.martletScrubRequest),
            intervalMs: configs.number(.martletScrubIntervalMs),
            bytesPerSecond: configs.number(.martletScrubBytesPerSecond))
    }

    // MARK: Replicas

    private func key(of partition: ComparedPartition) -> ReplicaKey {
        ReplicaKey(topicID: partition.topicID, partition: partition.name.partition)
    }

    private func cell(of partition: ComparedPartition) -> PartitionCell? {
        let cell = loop.view.topic(named: partition.name.topic)?[partition.name.partition]
        return cell?.topicID == partition.topicID ? cell : nil
    }

    func replicas(of partition: ComparedPartition) -> [ReplicaStanding]? {
        guard let image = loop.view.partition(key(of: partition)),
            image.hasReplica(on: nodeID.rawValue)
        else {
            return nil
        }
        return image.replicas.sorted().compactMap { id in
            loop.view.image.brokers[id].map {
                ReplicaStanding(
                    broker: BrokerID(id), isOnline: !$0.isFenced, isInSync: image.isr.contains(id))
            }
        }
    }

    func log(of partition: ComparedPartition) -> (any ComparedLog)? {
        cell(of: partition).map { ComparedCell(cell: $0, directories: loop.view.directories) }
    }

    func findStray(of partition: ComparedPartition, then: @escaping (String?) -> Void) {
        guard loop.view.image.topics[partition.topicID] != nil else {
            return inBackground({}) { then(nil) }
        }
        let directories = loop.view.directories
        let isAssigned = replicas(of: partition) != nil
        loop.inBackground({ [board] in
            board.findStray(of: partition.name, in: directories, isAssigned: isAssigned, &$0)
        }) { [self] (search: ComparisonBoard.StraySearch, now) in
            self.now = now
            switch search {
            case .found(let path): then(path)
            case .absent: then(nil)
            case .unknown: break
            }
        }
    }

    func isRepairing(_ partition: ComparedPartition) -> Bool {
        let repairs = (loop.view.damage?.repairs ?? []).filter { $0.partition == partition.name }
        return !repairs.isEmpty && repairs.allSatisfy { $0.state != .blocked }
    }

    func isAwaited(_ partition: ComparedPartition) -> Bool {
        loop.view.partition(key(of: partition)).flatMap(loop.view.image.verifier) != nil
    }

    func reportDamage(of partition: ComparedPartition, at offset: Offset, reason: String) {
        let wakes = cell(of: partition)?.locked { replica in
            // The repair may read an intact copy from the page cache, so it must rewrite.
            loop.view.damage?.suspect(replica.log, at: offset, reason: reason, rewrites: true) ?? []
        }
        if let wakes { loop.emit(.wake(wakes)) }
    }

    func setWithdrawn(_ isWithdrawn: Bool, of partition: ComparedPartition) {
        let wakes = loop.view.withdrawals.set(.damaged, isOn: isWithdrawn, for: key(of: partition))
        if !wakes.isEmpty { loop.emit(.wake(wakes)) }
    }

    func requestTruncation(of partition: ComparedPartition, to offset: Offset, leaders: [BrokerID])
        -> Bool
    {
        let view = loop.view
        let key = key(of: partition)
        let node = nodeID.rawValue
        guard let topic = view.image.topics[key.topicID], let image = topic[key.partition],
            image.isWithdrawn(node), !(image.isr + image.eligibleLeaderReplicas).contains(node),
            !view.controller.lacksReplicas(image, of: topic),
            let fetcher = view.fetchers.fetcher(of: key), leaders.contains(fetcher.leader)
        else { return false }
        let owner = loop.fetchers.owner(of: fetcher, among: loop.limits.loopCount)
        loop.emit(.wake(board.post(.init(key: key, fetcher: fetcher, offset: offset), to: owner)))
        return true
    }

    // MARK: The loop

    func random() -> UInt64 { loop.random.next() }

    func after(ms: Int64, _ body: @escaping () -> Void) {
        loop.after(ms, now: now) { [self] _, now in
            self.now = now
            body()
        }
    }

    func inBackground<Value: Sendable>(
        _ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void
    ) {
        loop.inBackground({ _ in work() }) { [self] (value: Value, now) in
            self.now = now
            then(value)
        }
    }

    func send(
        _ request: ComparisonRequest, to broker: BrokerID, then: @escaping (ComparisonReply) -> Void
    ) {
        guard let endpoint = loop.view.remote(broker.rawValue) else {
            return then(.failed(reason: "it has no inter-broker listener"))
        }
        let text = request.text
        board.countExchanged(text.utf8.count)
        let message = DescribeConfigsRequest(status: StatusKey.comparison.keys([text]), of: broker)
        loop.sendRequest(
            broker, at: endpoint, lane: .comparison, message, timeoutMs: ComparisonRequest.timeoutMs
        ) { [self] outcome, now in
            self.now = now
            if case .answered(_, let body) = outcome { board.countExchanged(body.count) }
            then(ComparisonReply(outcome))
        }
    }

    // MARK: Findings

    func store(_ findings: ComparisonFindings, then: @escaping () -> Void) {
        inBackground({ [board] in board.store(findings) }) { _ in then() }
    }

    func publish(_ status: ComparisonStatus) { board.publish(status) }

    func report(_ verdict: ComparisonVerdict, after previous: ComparisonVerdict) {
        let name = verdict.partition.name
        var events: [ScrubEvent] = []
        if verdict.differences != previous.differences {
            let text = verdict.differences.map(\.text).joined(separator: "; ")
            events.append(text.isEmpty ? .equalAgain(name) : .differing(name, differences: text))
        }
        for entry in verdict.skipped where !previous.skipped.contains(entry) {
            events.append(.notCompared(name, broker: entry.broker, reason: entry.reason))
        }
        for event in events { loop.emit(.report(.scrub(event))) }
    }
}

/// A replica as comparisons use it.
private struct ComparedCell: ComparedLog {
    let cell: PartitionCell
    let directories: any DirectoryAccess

    var wasCleaned: Bool {
        directories.cleanedOffset(of: cell.topicPartition, in: cell.logDirectory) != nil
    }

    func withLog<Value>(_ body: (PartitionLog, Offset) -> Value) -> Value? {
        cell.locked { $0.isServing ? .some(body($0.log, $0.highWatermark)) : .none }
    }

    func hasSpace(for bytes: Int) -> Bool {
        directories.space.fits(bytes, in: cell.logDirectory, for: .rewrite)
    }

    func setCleanerPaused(_ isPaused: Bool) {
        cell.locked { _ in cell.holds.isCompared = isPaused }
    }

    func setDisputed(from offset: Offset?) { cell.locked { $0.log.disputedFrom = offset } }

    func distrustUploads() { cell.locked { _ in cell.uploadRepair = nil } }

    func uploadAgain(from offset: Offset) -> UploadState {
        cell.locked { replica in
            guard replica.log.config.isUploaded else { return .done }
            if replica.log.config.tiering?.isCopyDisabled == true { return .disabled }
            guard let epoch = replica.leaderEpoch else { return .following }
            if let repair = cell.uploadRepair, repair.epoch == epoch, repair.start <= offset {
                return repair.isDone ? .done : .running
            }
            cell.uploadRepair = UploadRepair(epoch: epoch, start: offset)
            return .running
        }
    }
}
