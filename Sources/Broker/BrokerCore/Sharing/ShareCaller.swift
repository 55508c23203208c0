import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaSecurity
import KafkaWire
import PartitionCells
import ShareLeaders
import SharePartitions

/// The sender of a ShareFetch or ShareAcknowledge request, once it is authorized for its group.
struct ShareCaller {
    /// The acknowledgements of one partition as a request states them.
    typealias Batches = [(first: Int64, last: Int64, types: [Int8])]
    /// The outcome of one partition's acknowledgements.
    typealias Outcome = (id: TopicIDPartition, error: ShareError?)

    unowned let loop: BrokerLoop
    let registry: ShareRegistry
    let key: ShareSessions.Key
    let context: RequestContext

    /// Checks the feature level, the ids and the caller's READ permission on the group.
    init(
        group: String?, member: String?, _ context: RequestContext, on loop: BrokerLoop
    ) throws(ShareError) {
        guard loop.view.groupEnvironment.hasShareGroups, let registry = loop.view.shares else {
            throw ShareError(.unsupportedVersion, GroupEnvironment.shareGroupsDisabled)
        }
        guard let group else { throw ShareError(.invalidRequest, "The group id must not be null.") }
        guard loop.allows(.read, .group, group, context) else {
            throw ShareError(.groupAuthorizationFailed)
        }
        guard let member, (1...36).contains(member.utf16.count) else {
            throw ShareError(.invalidRequest, "The member id must have 1 to 36 characters.")
        }
        self.loop = loop
        self.registry = registry
        self.context = context
        key = ShareSessions.Key(group: group, member: member)
    }

    /// The group's `share.record.lock.duration.ms`.
    var lockDurationMs: Int32 {
        Int32(clamping: loop.shares.settings(of: key.group, in: loop.view).lockDurationMs)
    }

    /// Returns a partition that the caller may read and this node leads, with its leader epoch.
    func leader(of id: TopicIDPartition) throws(ShareError) -> (PartitionCell, LeaderEpoch) {
        let view = loop.view
        guard let topic = view.image.topics[id.topicID] else { throw ShareError(.unknownTopicID) }
        guard loop.allows(.read, .topic, topic.name, context) else {
            throw ShareError(.topicAuthorizationFailed)
        }
        guard let cell = view.topic(id: id.topicID, name: "", version: .max)?[id.partition] else {
            throw ShareError(
                view.lookupError(id: id.topicID, name: "", version: .max, id.partition))
        }
        let replica = cell.enter()
        defer { cell.leave() }
        guard let epoch = replica.leaderEpoch else { throw ShareError(replica.unavailableError) }
        return (cell, epoch)
    }

    /// Returns the group's share-partition, and starts to load it if necessary.
    func sharePartition(_ id: TopicIDPartition, now: ClockReading) throws(ShareError) -> ShareCell {
        let (partition, epoch) = try leader(of: id)
        if let known = registry.cell(key.group, id) { return known }
        let created = ShareCell(
            SharePartitionKey(groupID: key.group, topicID: id.topicID, partition: id.partition),
            partition, leaderEpoch: epoch, registry: registry, hashSeed: loop.random.next(),
            now: now)
        let cell = registry.insert(created)
        if cell === created { ShareLoad(cell: cell, loop: loop).start(now: now) }
        return cell
    }

    /// Applies each partition's acknowledgements, and passes the outcomes to `then` once all are
    /// committed or have failed.
    func acknowledge(
        _ partitions: [(id: TopicIDPartition, batches: Batches)], as member: ShareMemberID,
        allowsRenewal: Bool, then: @escaping ([Outcome], ClockReading) -> Void
    ) {
        guard !partitions.isEmpty else { return then([], context.now) }
        var outcomes: [Outcome] = partitions.map { ($0.id, nil) }
        var outstanding = partitions.count
        func finish(_ index: Int, _ error: ShareError?, _ now: ClockReading) {
            outcomes[index].error = error
            outstanding -= 1
            guard outstanding == 0 else { return }
            loop.shares.counters.acknowledgeRequests += 1
            if outcomes.contains(where: { $0.error != nil }) {
                loop.shares.counters.failedAcknowledgeRequests += 1
            }
            then(outcomes, now)
        }
        for (index, (id, batches)) in partitions.enumerated() {
            do throws(ShareError) {
                let parsed = try parse(batches, of: id, allowsRenewal: allowsRenewal)
                _ = try leader(of: id)
                guard !parsed.items.isEmpty else {
                    finish(index, nil, context.now)
                    continue
                }
                guard let cell = registry.cell(key.group, id) else { throw .locksLost }
                ShareDriver(cell, on: loop).commit(context.now) { leader throws(ShareError) in
                    try leader.acknowledge(parsed, from: member, now: context.now)
                } then: { error, now in
                    if error == nil { count(parsed) }
                    finish(index, error, now)
                }
            } catch {
                finish(index, error, context.now)
            }
        }
    }

    private func parse(
        _ batches: Batches, of id: TopicIDPartition, allowsRenewal: Bool
    ) throws(ShareError) -> Acknowledgements {
        guard loop.view.image.topics[id.topicID] != nil else { throw ShareError(.unknownTopicID) }
        var parsed = Acknowledgements()
        for (first, last, types) in batches {
            try parsed.append(first: first, last: last, types: types, allowsRenewal: allowsRenewal)
        }
        return parsed
    }

    private func count(_ acknowledgements: Acknowledgements) {
        for item in acknowledgements.items {
            // Offsets below the start offset can be acknowledged in ranges of any size.
            let count = min(item.offsets.count, Int(Int32.max))
            loop.shares.counters.records[Int(item.kind.rawValue)] &+= count
        }
    }

    /// Closes the caller's session and releases its records. `then` runs once the releases have
    /// been written, so that every later request sees their effect on the start offset.
    func closeSession(
        of member: ShareMemberID, now: ClockReading, then: @escaping (ClockReading) -> Void
    ) {
        registry.withSessions { $0.close(key, member: member) }
        let cells = registry.cells(of: key.group)
        guard !cells.isEmpty else { return then(now) }
        var outstanding = cells.count
        for cell in cells {
            ShareDriver(cell, on: loop).commit(now) {
                $0.leave(member, releasing: true, now: now)
            } then: { _, now in
                outstanding -= 1
                if outstanding == 0 { then(now) }
            }
        }
    }
}
