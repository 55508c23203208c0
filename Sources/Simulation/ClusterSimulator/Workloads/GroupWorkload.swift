import KafkaProtocol
import KafkaWire

/// A consumer group (KIP-848) on one topic whose members join, crash and leave. Checks that no
/// partition has two owners, that a new owner finds the last committed offset, and that every
/// partition has an owner at the end.
final class GroupWorkload {
    let world: SimulatedWorld
    let topic: String
    private let partitions: Int32
    private var members: [GroupMember] = []
    private var joined = 0
    private var owners: [Int32: String] = [:]
    /// The coordinator that last responded to each member.
    private var coordinators: [String: Int32] = [:]
    /// Per partition, the highest offset ever sent, and the last acknowledged commit per
    /// coordinator. A replaced coordinator that is not yet aware of it serves reads from its stale
    /// state.
    private var sent: [Int32: Int64] = [:]
    private var acknowledged: [Int32: [Int32: Int64]] = [:]

    init(_ world: SimulatedWorld, topic: String, partitions: Int32) {
        self.world = world
        self.topic = topic
        self.partitions = partitions
    }

    func start() {
        for _ in 0..<world.options.groupMembers { join() }
        world.repeating(4000) { [self] in churn() }
    }

    private func join() {
        joined += 1
        let member = GroupMember(self, "member-\(joined)")
        members.append(member)
        member.start()
    }

    private func churn() {
        if !members.isEmpty, world.chance(60) {
            let member = members.remove(at: Int(world.draw(0...Int64(members.count - 1))))
            if world.chance(50) { member.crash() } else { member.leave() }
        }
        while members.count < world.options.groupMembers { join() }
    }

    /// Whether each partition has a live owner.
    var isSettled: Bool { world.options.groupMembers == 0 || owners.count == Int(partitions) }
    var state: String {
        isSettled
            ? ""
            : "group: \(owners.count) of \(partitions) partitions have an owner; "
                + members.map(\.state).joined(separator: ", ")
    }

    // MARK: Member events

    func heard(_ member: String, of node: Int32) { coordinators[member] = node }

    func own(_ partition: Int32, _ member: String) {
        if let other = owners[partition], other != member, !mayBeEvicted(other, by: member) {
            world.violation("\(topic)-\(partition) is owned by \(other) and by \(member)")
        }
        owners[partition] = member
    }

    /// Returns whether a new coordinator may have evicted `other` while it was still talking to the
    /// replaced one. This is possible only with short session timeouts.
    private func mayBeEvicted(_ other: String, by member: String) -> Bool {
        world.options.groupSessionMs < 45_000 && coordinators[other] != coordinators[member]
    }

    func release(_ partition: Int32, _ member: String) {
        if owners[partition] == member { owners[partition] = nil }
    }

    /// Returns the next offset to commit for a partition.
    func nextCommit(_ partition: Int32) -> Int64 {
        let next = (sent[partition] ?? 0) + 1
        sent[partition] = next
        return next
    }

    func acknowledge(_ offset: Int64, _ partition: Int32, by node: Int32) {
        world.history.countOperation()
        let before = acknowledged[partition]?[node] ?? 0
        acknowledged[partition, default: [:]][node] = max(before, offset)
    }

    /// Returns, per coordinator, the lowest offset that a fetch starting now may return.
    func minCommitted(_ partition: Int32) -> [Int32: Int64] { acknowledged[partition] ?? [:] }

    func found(_ offset: Int64, _ partition: Int32, atLeast least: Int64) {
        world.history.countOperation()
        // The offset is -1 if nothing has been committed.
        guard max(offset, 0) < least || offset > sent[partition] ?? 0 else { return }
        world.violation(
            "\(topic)-\(partition): the committed offset is \(offset), but \(least) was "
                + "acknowledged and \(sent[partition] ?? 0) was sent last")
    }
}

/// A member that follows KIP-848: it has one request in flight at a time, and revokes partitions
/// before acknowledging the revocation. It keeps its assignment until it receives a new one or its
/// session may have expired.
final class GroupMember {
    private static let group = "group"
    /// The time for which the coordinator is certain to keep the session, in ns. The coordinator's
    /// clock may run fast and counts whole milliseconds.
    private var session: Int64 {
        (world.options.groupSessionMs - 1) * 1_000_000_000
            / (1000 + world.options.changes.driftPermille)
    }

    private unowned let workload: GroupWorkload
    private let name: String
    /// The member id. A join without a response is retried under a new id, because the original
    /// request, arriving late, would indicate that the member has revoked everything assigned since
    /// (as it would in Kafka).
    private var id: String
    private var joins = 1
    private let client: SimulatedClient
    private var world: SimulatedWorld { workload.world }
    private var epoch: Int32 = 0
    private var owned: [KafkaUUID: [Int32]] = [:]
    /// Newly assigned partitions whose committed offset has not been fetched yet.
    private var fresh: [Int32] = []
    /// Whether the next heartbeat sends all fields because a response was lost, or the owned
    /// partitions because they changed.
    private var sendsAllFields = false
    private var sendsOwned = false
    private var isGone = false
    /// The number of times that the member has dropped its partitions and epoch. Responses to
    /// heartbeats from before the last time are ignored.
    private var life = 0
    /// The send time of the last successful heartbeat.
    private var heardOf: Int64 = 0

    init(_ workload: GroupWorkload, _ name: String) {
        self.workload = workload
        self.name = name
        id = name
        client = SimulatedClient(workload.world, name)
    }

    var state: String {
        "\(name) in epoch \(epoch) owns \(owned.values.flatMap { $0 }.sorted())"
    }

    func start() { next() }

    /// Stops without leaving the group.
    func crash() {
        commitLate()
        dropAll()
        isGone = true
    }

    func leave() {
        commitLate()
        dropAll()
        isGone = true
        client.call(
            ConsumerGroupHeartbeatRequest(groupID: Self.group, memberID: id, memberEpoch: -1),
            version: 1, to: .group(Self.group)
        ) { _ in }
    }

    private func next(afterMs delay: Int64? = nil) {
        let delay = delay ?? world.draw(50...400)
        world.scheduler.after(delay * 1_000_000) { [self] in
            guard !isGone else { return }
            if epoch > 0, let partition = fresh.popLast() {
                fetch(partition)
            } else if epoch > 0, world.chance(30), let partition = anyPartition() {
                commit(partition)
            } else {
                beat()
            }
        }
    }

    private func anyPartition() -> Int32? {
        let all = owned.values.flatMap { $0 }.sorted()
        return all.isEmpty ? nil : all[Int(world.draw(0...Int64(all.count - 1)))]
    }

    // MARK: Heartbeats

    private func beat() {
        var request = ConsumerGroupHeartbeatRequest(
            groupID: Self.group, memberID: id, memberEpoch: epoch)
        if epoch == 0 || sendsAllFields {
            request.rebalanceTimeoutMs = 30_000
            request.subscribedTopicNames = [workload.topic]
        }
        if epoch == 0 || sendsAllFields || sendsOwned {
            request.topicPartitions = owned.sorted { $0.key < $1.key }.map {
                .init(topicID: $0.key, partitions: $0.value)
            }
        }
        let sentAt = world.scheduler.now
        let requested = life
        let isJoin = epoch == 0
        client.call(request, version: 1, to: .group(Self.group)) { [self] response in
            guard !isGone else { return }
            guard requested == life, let message = response?.message else {
                sendsAllFields = true
                if isJoin, epoch == 0 {
                    joins += 1
                    id = "\(name)-\(joins)"
                }
                return next()
            }
            let error = KafkaError(rawValue: message.errorCode) ?? .unknownServerError
            world.trace.record(
                world.scheduler.now,
                "\(name) at node \(response?.node ?? -1): \(error.name), epoch "
                    + "\(message.memberEpoch), "
                    + "\(message.assignment?.topicPartitions.map(\.partitions) ?? [])")
            switch error {
            // Drop all partitions if the response arrives after the session timeout, because the
            // coordinator may have evicted the member in the meantime.
            case .none where world.scheduler.now >= sentAt + session: dropAll()
            case .none:
                workload.heard(name, of: response?.node ?? -1)
                take(message, sentAt)
            case .notCoordinator, .coordinatorLoadInProgress, .coordinatorNotAvailable,
                .requestTimedOut:
                // Send all fields in the next heartbeat, because the coordinator may have processed
                // this one and recorded its assignment.
                sendsAllFields = true
                client.forgetRoutes()
            case .unknownMemberID, .fencedMemberEpoch, .groupIDNotFound:
                dropAll()
            case let error: world.violation("\(name): heartbeat: \(error.name)")
            }
            next()
        }
    }

    private func take(_ message: ConsumerGroupHeartbeatResponse, _ sentAt: Int64) {
        heardOf = sentAt
        world.scheduler.at(sentAt + session) { [self] in
            // Drop all partitions if no later heartbeat has succeeded within the session timeout,
            // because the coordinator may have evicted the member.
            if heardOf == sentAt { dropAll() }
        }
        epoch = message.memberEpoch
        sendsAllFields = false
        sendsOwned = false
        guard let assignment = message.assignment else { return }
        var next: [KafkaUUID: [Int32]] = [:]
        for topic in assignment.topicPartitions { next[topic.topicID] = topic.partitions }
        guard next != owned else { return }
        let before = Set(owned.values.flatMap { $0 })
        let after = Set(next.values.flatMap { $0 })
        for partition in before.subtracting(after).sorted() { workload.release(partition, name) }
        for partition in after.subtracting(before).sorted() {
            workload.own(partition, name)
            fresh.append(partition)
        }
        fresh.removeAll { !after.contains($0) }
        owned = next
        sendsOwned = true
    }

    private func dropAll() {
        for partition in owned.values.flatMap({ $0 }) { workload.release(partition, name) }
        owned = [:]
        fresh = []
        epoch = 0
        life += 1
    }

    // MARK: Offsets

    private func commit(_ partition: Int32) {
        let offset = workload.nextCommit(partition)
        let request = committing(offset, partition)
        send(request, offset, partition) { [self] in if !isGone { next() } }
    }

    private func committing(_ offset: Int64, _ partition: Int32) -> OffsetCommitRequest {
        OffsetCommitRequest(
            groupID: Self.group, generationIDOrMemberEpoch: epoch, memberID: id,
            topics: [
                .init(
                    name: workload.topic,
                    partitions: [.init(partitionIndex: partition, committedOffset: offset)])
            ])
    }

    private func send(
        _ request: OffsetCommitRequest, _ offset: Int64, _ partition: Int32,
        _ done: @escaping () -> Void
    ) {
        client.call(request, version: 9, to: .group(Self.group)) { [self] response in
            if let response, response.message.topics.first?.partitions.first?.errorCode == 0 {
                workload.acknowledge(offset, partition, by: response.node)
            }
            done()
        }
    }

    /// Sends a commit that arrives after the member is gone. It must not overwrite the successor's
    /// commit.
    private func commitLate() {
        guard world.options.hasOperators, epoch > 0, world.operators.chance(50),
            let partition = owned.values.flatMap({ $0 }).min()
        else { return }
        let offset = workload.nextCommit(partition)
        let request = committing(offset, partition)
        world.scheduleOperatorAction(ms: 200...9000) { [self] in
            send(request, offset, partition) {}
        }
    }

    private func fetch(_ partition: Int32) {
        let minimum = workload.minCommitted(partition)
        let request = OffsetFetchRequest(
            groups: [
                .init(
                    groupID: Self.group, memberID: id, memberEpoch: epoch,
                    topics: [.init(name: workload.topic, partitionIndexes: [partition])])
            ])
        client.call(request, version: 9, to: .group(Self.group)) { [self] response in
            guard !isGone else { return }
            let group = response?.message.groups.first
            let found = group?.topics.first?.partitions.first
            if let found, group?.errorCode == 0, found.errorCode == 0 {
                workload.found(
                    found.committedOffset, partition, atLeast: minimum[response?.node ?? -1] ?? 0)
            }
            next()
        }
    }
}
