import KafkaProtocol
import KafkaWire

/// The only consumer of a group in a `--links` world. It commits its way through
/// `LinkPlan.events` in one cluster, with one request in flight.
final class LinkConsumer {
    let group: String
    /// Whether it has left its group, and has no request in flight.
    private(set) var hasEnded = false
    private unowned let site: LinkSite
    private let client: SimulatedClient
    /// Whether it joins its group. Otherwise it assigns the partition to itself.
    private let joins: Bool
    private var memberEpoch = LinkConsumer.noEpoch
    private var position: Int64 = 0
    private var remainingCommits: Int64
    private var afterStop: (() -> Void)?

    private static let memberID = "member"
    /// The epoch of a consumer that is not a member, and with which a member leaves.
    private static let noEpoch: Int32 = -1
    /// The errors after which a member must join again.
    private static let fencingErrors: [KafkaError] = [
        .unknownMemberID, .staleMemberEpoch, .fencedMemberEpoch,
    ]

    private var world: SimulatedWorld { site.world }
    private var nowNs: Int64 { world.scheduler.now }

    /// Starts a consumer at its group's offset. It idles after `maxCommits`.
    init(of group: String, at site: LinkSite, joins: Bool, maxCommits: Int64 = .max) {
        self.group = group
        self.site = site
        self.joins = joins
        remainingCommits = maxCommits
        client = SimulatedClient(site.world, group)
        site.consumers[group] = LinkSite.Presence(startedNs: nowNs)
        join { [self] in fetchPosition() }
    }

    /// Completes the current request, leaves the group, and calls `then`.
    func stop(then: @escaping () -> Void = {}) {
        if afterStop == nil { afterStop = then }
    }

    /// Deletes the group after the consumer has ended, as an operator does to reset it.
    func deleteGroup(then: @escaping () -> Void) {
        site.commits[group, default: .init()].begin(CommitHistory.none, atNs: nowNs)
        send(DeleteGroupsRequest(groupsNames: [group]), version: 2) { [self] response in
            let error = KafkaError(code: response?.results.first?.errorCode ?? -1)
            let isDeleted = error == .none || error == .groupIDNotFound
            site.commits[group]?.end(isAcknowledged: isDeleted, atNs: nowNs)
            // A late attempt to join may have left a member.
            guard isDeleted || error == .nonEmptyGroup else { return false }
            then()
            return true
        }
    }

    /// Repeats a request until `isFinal` accepts its outcome.
    private func send<Request: KafkaRequest>(
        _ request: Request, version: Int16, isFinal: @escaping (Request.Response?) -> Bool
    ) {
        client.call(request, version: version, to: .group(group)) { [self] response in
            guard !isFinal(response?.message) else { return world.history.countOperation() }
            client.forgetRoutes()
            world.scheduler.after(world.draw(20...200) * 1_000_000) { [self] in
                send(request, version: version, isFinal: isFinal)
            }
        }
    }

    private func join(then: @escaping () -> Void) {
        guard joins else { return then() }
        let request = ConsumerGroupHeartbeatRequest(
            groupID: group, memberID: Self.memberID, rebalanceTimeoutMs: 30_000,
            subscribedTopicNames: [LinkPlan.events.topic], topicPartitions: [])
        send(request, version: 1) { [self] response in
            guard let response, response.errorCode == 0 else { return false }
            memberEpoch = response.memberEpoch
            site.consumers[group]?.joinedNs = nowNs
            then()
            return true
        }
    }

    private func fetchPosition() {
        let request = OffsetFetchRequest(
            groupID: group, topics: [.init(name: LinkPlan.events.topic, partitionIndexes: [0])])
        send(request, version: 7) { [self] response in
            guard response?.errorCode == 0, let found = response?.topics.first?.partitions.first,
                found.errorCode == 0
            else { return false }
            position = max(0, found.committedOffset)
            pause()
            return true
        }
    }

    private func pause() {
        world.scheduler.after(world.draw(10...350) * 1_000_000) { [self] in
            if let afterStop { return leave(then: afterStop) }
            guard remainingCommits > 0, position < site.end(of: LinkPlan.events) else {
                return pause()
            }
            remainingCommits -= 1
            position += 1
            commit()
        }
    }

    private func commit() {
        let entry = OffsetCommitRequest.OffsetCommitRequestPartition(
            committedOffset: position, committedMetadata: "at \(position)")
        let request = OffsetCommitRequest(
            groupID: group, generationIDOrMemberEpoch: memberEpoch,
            memberID: joins ? Self.memberID : "",
            topics: [.init(name: LinkPlan.events.topic, partitions: [entry])])
        site.commits[group, default: .init()].begin(position, atNs: nowNs)
        send(request, version: 9) { [self] response in
            let error = KafkaError(code: response?.topics.first?.partitions.first?.errorCode ?? -1)
            site.commits[group]?.end(isAcknowledged: error == .none, atNs: nowNs)
            if error == .none {
                pause()
            } else if joins, Self.fencingErrors.contains(error) {
                join { [self] in commit() }
            } else {
                return false
            }
            return true
        }
    }

    private func leave(then: @escaping () -> Void) {
        func end() {
            hasEnded = true
            afterStop = nil
            then()
        }
        site.consumers[group]?.stoppedNs = nowNs
        guard joins else { return end() }
        let request = ConsumerGroupHeartbeatRequest(
            groupID: group, memberID: Self.memberID, memberEpoch: Self.noEpoch)
        send(request, version: 1) { response in
            let error = KafkaError(code: response?.errorCode ?? -1)
            guard [.none, .unknownMemberID, .groupIDNotFound].contains(error) else { return false }
            end()
            return true
        }
    }
}
