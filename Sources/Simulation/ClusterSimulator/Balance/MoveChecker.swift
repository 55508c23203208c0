import BrokerCore
import ClusterController
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// Checks each change of replicas in the committed metadata of a `--balance` world. A change that
/// the operator has not requested is the balancer's.
final class MoveChecker {
    /// One of the balancer's moves in progress.
    struct Move {
        let from: [Int32]
        let to: [Int32]
        /// The offline brokers that it replaces.
        let replaced: [Int32]
        /// Since when it must be cancelled, in ms.
        var obsoleteSince: Int64?

        var added: [Int32] { to.filter { !from.contains($0) } }
    }

    /// The states of a partition in two successive images.
    private struct Change {
        let key: PartitionKey
        let before: PartitionImage
        let after: PartitionImage
    }

    /// The time for a cancellation: the observation delay and one round.
    private static let cancellationMs = HoldRules.observationMs + 1000

    private unowned let world: SimulatedWorld
    private let plan: BalancePlan
    let holds: HoldRules
    private var offset: Int64 = -1
    private var image = MetadataImage.empty
    private(set) var moves: [PartitionKey: Move] = [:]
    /// All targets that the operator has requested, because a repeated request may arrive late.
    private var requested: [PartitionKey: [[Int32]]] = [:]
    /// The partitions whose reassignment by the operator is in progress.
    private var operated: Set<PartitionKey> = []
    /// The requested targets that have not been reached.
    private(set) var unreached: [PartitionKey: [Int32]] = [:]
    /// When the replicas of a partition last changed, in ms.
    private(set) var lastChange: Int64 = 0
    /// Whether the cluster has converged, so that no move may start.
    var isSteady = false
    /// Called after a move has started.
    var onStart: (() -> Void)?

    init(_ world: SimulatedWorld, _ plan: BalancePlan) {
        self.world = world
        self.plan = plan
        holds = HoldRules(world, plan)
        world.onPublish = { [self] in published($0) }
    }

    /// Records a reassignment that the operator is about to request.
    func expect(_ key: PartitionKey, on replicas: [Int32]) {
        requested[key, default: []].append(replicas)
        unreached[key] = replicas
    }

    // MARK: Images

    private func published(_ view: BrokerView) {
        guard view.imageOffset.rawValue > offset else { return }
        offset = view.imageOffset.rawValue
        let previous = exchange(&image, with: view.image)
        holds.record(image)
        let wasOperated = operated
        let changes = zip(plan.keys, zip(previous.balancedPartitions, image.balancedPartitions))
            .map { Change(key: $0, before: $1.0, after: $1.1) }
        let taken = operatorsChanges(among: changes, previous)
        for change in changes {
            if change.before.replicas != change.after.replicas { lastChange = holds.now }
            if taken.contains(change.key) || operated.contains(change.key) {
                followOperator(change, isRequested: taken.contains(change.key))
            } else if let move = moves[change.key] {
                follow(move, change)
            } else if change.before.replicas != change.after.replicas {
                checkStart(change, previous, isOperating: !wasOperated.isDisjoint(with: operated))
            }
        }
        if !taken.isEmpty, BalancerState(previous) != nil { holds.lastRequest = holds.now }
        if !wasOperated.isEmpty, operated.isEmpty { holds.lastCompletion = holds.now }
        if moves.count > plan.maxMoves {
            world.violation("\(moves.count) moves are in progress, but \(plan.maxMoves) may be")
        }
    }

    /// Returns the partitions for which a request of the operator has just taken effect. The
    /// balancer may choose the same target, but then no request is counted in the metadata.
    private func operatorsChanges(among changes: [Change], _ previous: MetadataImage)
        -> Set<PartitionKey>
    {
        let candidates = changes.filter {
            requested[$0.key]?.contains($0.after.targetReplicas) == true
        }
        guard !candidates.isEmpty else { return [] }
        let state = BalancerState(image)
        if let state, state.interventions == BalancerState(previous)?.interventions ?? 0 {
            return []
        }
        let listed = state?.moves.map(\.partition.index) ?? []
        return Set(candidates.map(\.key).filter { !listed.contains($0.partition) })
    }

    private func followOperator(_ change: Change, isRequested: Bool) {
        let key = change.key
        let target = change.after.targetReplicas
        if moves.removeValue(forKey: key) != nil { world.balanceCounts.count(.takenOver) }
        if !isRequested, target != change.before.targetReplicas {
            world.violation("\(key): the operator's reassignment is redirected to \(target)")
        }
        if change.after.isReassigning {
            operated.insert(key)
        } else {
            operated.remove(key)
            if unreached[key] == target { unreached[key] = nil }
        }
    }

    // MARK: Moves

    private func checkStart(_ change: Change, _ previous: MetadataImage, isOperating: Bool) {
        let from = change.before.replicas
        let to = change.after.targetReplicas
        let marked = image.brokersMarkedForRemoval.union(previous.brokersMarkedForRemoval)
        let replaced = from.filter {
            !to.contains($0) && !marked.contains($0) && previous.brokers[$0]?.isActive != true
        }
        let move = Move(from: from, to: to, replaced: replaced)
        let text = "\(change.key) starts to move from \(from) to \(to)"
        world.trace.log(world.scheduler.now, text)
        let reason =
            holds.prohibition(of: change.key, previous, image)
            ?? (isOperating ? "an operator's reassignment is in progress" : nil)
            ?? (isSteady ? "the cluster has converged" : nil) ?? flaw(of: move, marked: marked)
        if let reason { world.violation("\(text), although \(reason)") }
        requireInSync(change.before.isr, after: "start", change)
        guard change.after.isReassigning else {
            world.balanceCounts.count(.reordered)
            return checkCompletion(of: move, change)
        }
        moves[change.key] = move
        world.balanceCounts.count(.started)
        if !replaced.isEmpty { world.balanceCounts.count(.replacement) }
        onStart?()
    }

    /// Returns why the target is worse than the origin. A rack whose brokers are all marked and
    /// offline does not count.
    private func flaw(of move: Move, marked: Set<Int32>) -> String? {
        guard move.to.count == move.from.count else { return "that changes the replication factor" }
        let usable = holds.activeSince.filter { holds.isObserved($0.value) }.keys
        let kept = Set((move.from.filter { !marked.contains($0) } + usable).map(plan.rack))
        let before = kept.intersection(move.from.map(plan.rack)).count
        return Set(move.to.map(plan.rack)).count < before ? "that leaves it on fewer racks" : nil
    }

    private func follow(_ move: Move, _ change: Change) {
        let after = change.after
        if after.isReassigning, after.targetReplicas == move.to { return }
        moves[change.key] = nil
        if after.replicas == move.to {
            world.balanceCounts.count(.completed)
            checkCompletion(of: move, change)
        } else if after.replicas == move.from {
            world.balanceCounts.count(.cancelled)
            let needed = min(change.before.isr.count, move.from.count)
            guard isAlone(change), after.isr.count < needed else { return }
            world.violation(
                "\(change.key): a cancellation reduces the ISR from \(change.before.isr) to "
                    + "\(after.isr)")
        } else {
            world.violation("\(change.key): the move to \(move.to) ends at \(after.replicas)")
        }
    }

    /// Checks that each replica that leaves has a successor that is in sync, complete and intact.
    private func checkCompletion(of move: Move, _ change: Change) {
        let key = change.key
        requireInSync(move.added + change.before.isr.filter(move.to.contains), after: "end", change)
        for id in move.added where change.after.isr.contains(id) {
            // After a crash, the files are incomplete until the journal has been replayed.
            guard let node = world.node(id), let replica = world.checker.replica(of: key, on: id)
            else { continue }
            let end = replica.locked { $0.log.logEndOffset.rawValue }
            if end < world.history.end(of: key) {
                world.violation("\(key): the new replica on \(node.name) ends at only \(end)")
            }
            if !ReplicaFiles("\(key)", on: node).isIntact {
                world.violation("\(key): the new replica on \(node.name) is damaged")
            }
        }
    }

    private func requireInSync(_ replicas: [Int32], after event: String, _ change: Change) {
        guard isAlone(change), !replicas.allSatisfy(change.after.isr.contains) else { return }
        world.violation(
            "\(change.key): the \(event) of a move changes the ISR from \(change.before.isr) to "
                + "\(change.after.isr), which must include \(replicas)")
    }

    /// Returns whether one record has made the change, so that no fault can have shrunk the ISR.
    private func isAlone(_ change: Change) -> Bool {
        let isAlone = change.after.partitionEpoch == change.before.partitionEpoch + 1
        if !isAlone { world.balanceCounts.count(.merged) }
        return isAlone
    }

    // MARK: Cancellations

    /// Checks that no move continues for long after it has become obsolete.
    func sample() {
        holds.sample()
        let now = holds.now
        for (key, move) in moves.sorted(by: { $0.key < $1.key }) {
            let cause = obsolescence(of: move, key)
            let since = move.obsoleteSince ?? now
            moves[key]?.obsoleteSince = cause == nil ? nil : since
            guard let cause, now > since + Self.cancellationMs,
                now > holds.lastDisturbance + HoldRules.stalledRoundMs
            else { continue }
            world.violation("\(key) still moves to \(move.to), \(now - since) ms after \(cause)")
            moves[key]?.obsoleteSince = nil
        }
    }

    /// Returns why a move must be cancelled; `nil` if it may continue, or has an in-sync replica
    /// that the partition needs.
    private func obsolescence(of move: Move, _ key: PartitionKey) -> String? {
        let isr = image.topics[key.topic]?[key.partition]?.isr ?? []
        let kept = isr.count(where: move.from.contains)
        guard kept > 0, kept >= min(isr.count, move.from.count) else { return nil }
        if !image.isBalancing { return "the balancer was stopped" }
        if holds.damagedSince[key] != nil { return "its damage was found" }
        let returned = move.replaced.first {
            holds.activeSince[$0] != nil && !image.brokersMarkedForRemoval.contains($0)
        }
        return returned.map { "the return of broker \($0)" }
    }
}

extension ReplicaFiles {
    /// Whether all bytes belong to batches that pass their checksums.
    var isIntact: Bool { malformed == nil && batches.allSatisfy { $0.decoded != nil } }
}
