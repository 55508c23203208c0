import KafkaProtocol
import KafkaWire
import MetadataQuorum

/// Changes the voters of a dynamic quorum (KIP-853): removes voters, adds controllers, and replaces
/// voters that lost their disks.
///
/// An acknowledged change must hold in every later epoch. At the end, every controller must be a
/// voter.
final class VoterWorkload {
    /// An acknowledged addition or removal of a voter, and the newest quorum epoch at that time.
    private struct Expectation {
        var votes: Bool
        var epoch: Int32
    }
    private let world: SimulatedWorld
    private let client: SimulatedClient
    private var expectations: [MemberKey: Expectation] = [:]
    /// The voter changes that got no response, by member: `true` for an addition, `false` for a
    /// removal. The network may deliver one at any time, even long after its sender is gone.
    private var inDoubt: [MemberKey: [Bool]] = [:]
    /// Whether all controllers were voters in the leader's last response.
    private(set) var isSettled = false

    init(_ world: SimulatedWorld) {
        self.world = world
        client = SimulatedClient(world, "voters")
    }

    func start() { look() }

    private func again(ms: ClosedRange<Int64>) {
        world.scheduleOperatorAction(ms: ms) { [self] in look() }
    }

    private func pause() {
        let mean = world.options.changes.voterMs
        if world.isHealed { again(ms: 100...400) } else { again(ms: mean / 4...mean * 2) }
    }

    /// Sends DescribeQuorum, checks the voters, and chooses the next voter change.
    private func look() {
        let request = DescribeQuorumRequest(
            topics: [
                .init(topicName: "__cluster_metadata", partitions: [.init(partitionIndex: 0)])
            ])
        client.call(request, version: 2) { [self] response in
            guard let response, response.message.errorCode == 0,
                let quorum = response.message.topics.first?.partitions.first, quorum.errorCode == 0
            else { return pause() }
            let voters = quorum.currentVoters.map {
                MemberKey(BrokerID($0.replicaID), $0.replicaDirectoryID)
            }
            compare(voters, epoch: quorum.leaderEpoch)
            change(voters)
        }
    }

    private func compare(_ voters: [MemberKey], epoch: Int32) {
        for (key, belief) in expectations.sorted(by: { $0.key < $1.key })
        where epoch >= belief.epoch && voters.contains(key) != belief.votes {
            if let late = inDoubt[key]?.firstIndex(of: !belief.votes) {
                inDoubt[key]?.remove(at: late)
                expectations[key] = nil
                continue
            }
            world.violation(
                "node \(key.id) with directory \(key.directoryID) "
                    + "\(belief.votes ? "is not a voter" : "is a voter") in epoch \(epoch), "
                    + "contrary to an acknowledged change")
        }
    }

    private func change(_ voters: [MemberKey]) {
        let controllers = world.options.topology.controllers
        let present = controllers.compactMap { world.node($0)?.memberKey }
        if let lost = voters.first(where: { !present.contains($0) }) { return remove(lost) }
        let missing = present.filter { !voters.contains($0) }
        isSettled = missing.isEmpty
        if let next = world.operators.pick(missing),
            world.isHealed || world.operators.chance(70)
        {
            return add(next)
        }
        // The last voter cannot be removed.
        if !world.isHealed, voters.count > 1, let next = world.operators.pick(voters) {
            return remove(next)
        }
        pause()
    }

    private func add(_ key: MemberKey) {
        world.isChangingVoters = true
        world.fault("adding voter \(key.id)")
        let request = AddRaftVoterRequest(
            clusterID: SimulatedWorld.clusterID, timeoutMs: 3000, voterID: key.id.rawValue,
            voterDirectoryID: key.directoryID,
            listeners: [
                .init(
                    name: "CONTROLLER", host: "node-\(key.id.rawValue)",
                    port: NodeProcess.controllerPort)
            ])
        client.call(request, version: 1) { [self] response in
            take(response?.message.errorCode, key, votes: true)
        }
    }

    private func remove(_ key: MemberKey) {
        world.isChangingVoters = true
        world.fault("removing voter \(key.id)")
        let request = RemoveRaftVoterRequest(
            clusterID: SimulatedWorld.clusterID, voterID: key.id.rawValue,
            voterDirectoryID: key.directoryID)
        client.call(request, version: 0) { [self] response in
            take(response?.message.errorCode, key, votes: false)
        }
    }

    private func take(_ code: Int16?, _ key: MemberKey, votes: Bool) {
        let error = code.flatMap { KafkaError(rawValue: $0) }
        // A request with an unknown outcome may still take effect.
        let isOpen = error == nil || error == .requestTimedOut
        world.isChangingVoters = isOpen
        world.trace.record(world.scheduler.now, "voter \(key.id): \(error?.name ?? "-")")
        // Expect the change to hold only if it was acknowledged and auto-join, which also changes
        // the voters, is disabled.
        if case KafkaError.none? = error, !world.options.changes.autoJoins {
            world.history.countOperation()
            let epochs = world.nodes.compactMap { $0.process?.controller.quorumPromises }
                .filter(\.leads).map(\.epoch)
            // Use the highest leader epoch, because a stale leader responds with the state of its
            // old epoch.
            expectations[key] = Expectation(votes: votes, epoch: epochs.max() ?? .max)
        } else {
            expectations[key] = nil
            if isOpen { inDoubt[key, default: []].append(votes) }
        }
        pause()
    }

    // MARK: Final checks

    var obstacle: String? {
        if !isSettled { return "not every controller is a voter" }
        let sets = world.nodes.compactMap { node in
            node.process.map { (node: node.name, voters: $0.controller.quorumVoters) }
        }
        guard let first = sets.first else { return "no node is running" }
        guard let other = sets.first(where: { $0.voters != first.voters }) else { return nil }
        return "the voter sets differ: node \(first.node) has \(first.voters), node \(other.node) "
            + "has \(other.voters)"
    }
}
