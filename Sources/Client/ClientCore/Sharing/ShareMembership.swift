package import KafkaProtocol
import KafkaText
import KafkaWire

/// Share groups have neither static members nor rebalance timeouts.
extension ShareGroupHeartbeatRequest: GroupHeartbeat {
    package var instanceID: String? {
        get { nil }
        set {}
    }
    package var rebalanceTimeoutMs: Int32 {
        get { -1 }
        set {}
    }
}
extension ShareGroupHeartbeatResponse: GroupHeartbeatResponse {}

/// A share consumer's membership: heartbeats carry its subscription, and responses its assignment.
/// Nothing is revoked, because record locks do not depend on the assignment.
struct ShareMembership {
    typealias Tag = ShareConsumerCore.Tag

    private var member: GroupMember<Tag>
    private let rack: String?
    private var topics: [String] = []
    private var target: [ShareGroupHeartbeatResponse.TopicPartitions] = []
    /// The metadata version for which `assignment` is complete.
    private var resolvedVersion: Int?
    /// The consecutive heartbeats after which the member had no partition.
    private var emptyHeartbeats = 0
    /// The assigned partitions whose topic is known, in order.
    private(set) var assignment: [SharedPartition] = []
    /// The error that has ended the membership.
    private(set) var failure: ClientError?

    init(_ settings: ShareConsumerSettings) {
        member = GroupMember(.init(groupID: settings.groupID, kind: .coordinated)) { .group($0) }
        rack = settings.rack.isEmpty ? nil : settings.rack
    }

    var memberID: String { member.memberID }
    var hasEnded: Bool { member.hasEnded }
    func nextWake(after now: ClientInstant) -> ClientInstant? { member.nextWake(after: now) }

    mutating func subscribe(to topics: [String]) {
        self.topics = topics
        member.mustRejoin = true
        emptyHeartbeats = 0
        resolvedVersion = nil
    }

    /// Sends the heartbeat that is due, and resolves the topic ids of the assignment.
    mutating func advance(_ network: inout Network<Tag>, isLeaving: Bool, _ now: ClientInstant) {
        guard !member.hasEnded else { return }
        guard !isLeaving else {
            return member.leave(with: ShareGroupHeartbeatRequest(), &network, now)
        }
        resolve(&network)
        guard member.isHeartbeatDue(now), let node = member.readyCoordinator(&network, now)
        else { return }
        guard let version = network.version(of: .shareGroupHeartbeat, node) else {
            return fail(.unsupportedRequest(.shareGroupHeartbeat, broker: "\(node)"))
        }
        var request = ShareGroupHeartbeatRequest()
        if member.sendsEverything {
            request.rackID = rack
            request.subscribedTopicNames = topics
        }
        member.sendHeartbeat(request, version: version, at: node, &network, now)
    }

    /// Handles a response of the group coordinator.
    mutating func take(
        _ call: GroupCall, _ completion: Completion<Tag>, _ network: inout Network<Tag>,
        _ now: ClientInstant
    ) {
        do throws(GroupMember<Tag>.Failure) {
            guard call == .heartbeat else {
                _ = try member.take(call, completion, &network, now)
                return
            }
            let response = try member.takeHeartbeat(
                of: ShareGroupHeartbeatRequest.self, completion, &network, now)
            if let assigned = response.assignment {
                // A topic that leaves the assignment may have been deleted.
                if assigned.topicPartitions.count < target.count { network.refresh.request() }
                assign(assigned.topicPartitions)
            }
            guard target.isEmpty else { return }
            // A new group's partitions are assigned only once their state is initialized, which
            // takes much less time than a heartbeat interval.
            emptyHeartbeats = min(emptyHeartbeats + 1, 10)
            member.sendHeartbeat(by: now + .milliseconds(50 << emptyHeartbeats))
        } catch {
            switch error {
            case .retrying: break
            case .evicted: rejoin()
            case .fatal(let cause):
                // The group may have been deleted after it evicted this member.
                if cause.kafkaError == .groupIDNotFound, member.isMember {
                    rejoin()
                } else {
                    fail(cause)
                }
            }
        }
    }

    private mutating func assign(_ partitions: [ShareGroupHeartbeatResponse.TopicPartitions]) {
        target = partitions
        resolvedVersion = nil
        if partitions.isEmpty { assignment = [] }
    }

    private mutating func rejoin() {
        member.step(out: .out)
        emptyHeartbeats = 0
        assign([])
    }

    private mutating func fail(_ error: ClientError) {
        member.step(out: .failed)
        failure = error
        assign([])
    }

    private mutating func resolve(_ network: inout Network<Tag>) {
        guard resolvedVersion != network.metadata.version else { return }
        for name in topics where network.metadata.topics[name]?.error == .invalidTopicException {
            return fail(.metadataError(.invalidTopicException, topic: name))
        }
        resolvedVersion = network.metadata.version
        var found: Set<SharedPartition> = []
        for topic in target {
            guard let name = network.metadata.name(of: topic.topicID) else {
                network.refresh.request()
                continue
            }
            guard topics.containsBytes(of: name) else { continue }
            for index in topic.partitions {
                found.insert(
                    .init(topicID: topic.topicID, name: .init(topic: name, partition: index)))
            }
        }
        assignment = found.sorted()
    }
}
