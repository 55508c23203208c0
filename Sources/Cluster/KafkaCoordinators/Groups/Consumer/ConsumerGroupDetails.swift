import KafkaProtocol
import KafkaText
import KafkaWire

/// The subscriptions and partition owners of a consumer group, built by replaying its records.
struct ConsumerGroupDetails {
    /// The number of members that subscribe to a topic by name, and of subscribed patterns that
    /// match it.
    struct Subscribers: Equatable {
        var byName = 0
        var byPattern = 0
    }

    /// The topics that a pattern matched when it was last resolved.
    struct ResolvedPattern: Equatable {
        /// The matching topics, sorted.
        var topics: [String]
        /// The version of the metadata that the pattern was resolved against.
        var version: Int64
        /// When the pattern was resolved, in milliseconds since 1970.
        var timestamp: Int64
    }

    /// The member that owns each partition or has yet to revoke it.
    private(set) var owners: [KafkaUUID: [Int32: String]] = [:]

    private(set) var subscribers: UTF8Dictionary<Subscribers> = [:]
    /// How many members are subscribed to each pattern.
    private(set) var patternMembers: UTF8Dictionary<Int> = [:]
    private(set) var patterns: UTF8Dictionary<ResolvedPattern> = [:]
    /// The number of members that request each assignor.
    private(set) var assignorVotes: UTF8Dictionary<Int> = [:]
    private(set) var classicMemberCount = 0
    /// The number of classic members that support each classic protocol.
    private(set) var classicProtocolVotes: UTF8Dictionary<Int> = [:]
    /// Whether Kafka before 4.1 left a partition metadata record, which must be deleted.
    private(set) var hasPartitionMetadata = false
    /// The topics added to or removed from the subscription since the last `takeChangedTopics`.
    private var changedTopics: UTF8Set = []

    // MARK: Queries

    func watches(_ topic: String) -> Bool { subscribers[topic] != nil }

    /// Returns whether any member owns a partition or has yet to revoke it.
    func isTaken(_ topic: KafkaUUID, _ partition: Int32) -> Bool {
        owners[topic]?[partition] != nil
    }

    /// The assignor that most members request, with ties going to the first by name.
    var preferredAssignor: String? {
        assignorVotes.max { ($0.value, $1.key) < ($1.value, $0.key) }?.key
    }

    /// Returns the topics that a member subscribes to, by name or by pattern.
    func topics(of member: ConsumerGroupMember) -> UTF8Set {
        UTF8Set(member.details.topicNames).union(patterns[member.details.topicRegex]?.topics ?? [])
    }

    // MARK: Replay

    mutating func apply(_ record: GroupRecord) -> GroupChange<Self>? {
        switch record {
        case .consumerGroup(_, let value):
            if value == nil {
                changedTopics.formUnion(subscribers.keys)
                subscribers = [:]
            }
            return .groupEpoch(value.map { ($0.epoch, $0.metadataHash) })
        case .memberMetadata(let key, let value):
            return .metadata(memberID: key.memberID, value.map { value in { $0.update(value) } })
        case .currentAssignment(let key, let value):
            return .assignment(memberID: key.memberID, value.map { value in { $0.update(value) } })
        case .targetMetadata(_, let value):
            return .targetEpoch(
                value.map { .init(epoch: $0.assignmentEpoch, timestamp: $0.assignmentTimestamp) })
        case .targetMember(let key, let value):
            let topics = value?.topicPartitions.filter { !$0.partitions.isEmpty }
                .map { ($0.topicID, $0.partitions.sorted()) }
            return .target(
                memberID: key.memberID, topics.map { Dictionary($0, uniquingKeysWith: { $1 }) })
        case .partitionMetadata(_, let value): hasPartitionMetadata = value != nil
        case .regularExpression(let key, let value):
            resolve(
                key.regularExpression,
                to: value.map {
                    ResolvedPattern(
                        topics: ConsumerMemberDetails.normalized($0.topics), version: $0.version,
                        timestamp: $0.timestamp)
                })
        default: break
        }
        return nil
    }

    mutating func replace(_ old: ConsumerGroupMember?, with new: ConsumerGroupMember?) {
        recount(old?.details, new?.details)
        move(old, new)
    }

    mutating func takeChangedTopics() -> UTF8Set {
        defer { changedTopics = [] }
        return changedTopics
    }

    /// Updates the subscription and preference counts when `new` replaces `old`.
    private mutating func recount(_ old: ConsumerMemberDetails?, _ new: ConsumerMemberDetails?) {
        if !(old?.topicNames ?? []).hasSameBytes(as: new?.topicNames ?? []) {
            for name in old?.topicNames ?? [] { count(name) { $0.byName -= 1 } }
            for name in new?.topicNames ?? [] { count(name) { $0.byName += 1 } }
        }
        Self.shift(&patternMembers, old?.topicRegex, new?.topicRegex)
        Self.shift(&assignorVotes, old?.assignor, new?.assignor)
        classicMemberCount += (new?.classic == nil ? 0 : 1) - (old?.classic == nil ? 0 : 1)
        for each in old?.classic?.supportedProtocols ?? [] {
            Self.shift(&classicProtocolVotes, each.name, nil)
        }
        for each in new?.classic?.supportedProtocols ?? [] {
            Self.shift(&classicProtocolVotes, nil, each.name)
        }
    }

    /// Updates the partition owners when `new` replaces `old`.
    private mutating func move(_ old: ConsumerGroupMember?, _ new: ConsumerGroupMember?) {
        guard old?.assigned != new?.assigned || old?.pendingRevocation != new?.pendingRevocation
        else { return }
        for held in [old?.assigned, old?.pendingRevocation] {
            for (topic, partitions) in held ?? [:] {
                release(topic, partitions.keys, of: old?.id ?? "")
            }
        }
        guard let new else { return }
        for held in [new.assigned, new.pendingRevocation] {
            for (topic, partitions) in held {
                for partition in partitions.keys {
                    owners[topic, default: [:]][partition] = new.id
                }
            }
        }
    }

    /// Releases a member's partitions, except those already reassigned to another member.
    private mutating func release(
        _ topic: KafkaUUID, _ partitions: some Sequence<Int32>, of member: String
    ) {
        for partition in partitions
        where owners[topic]?[partition]?.hasSameBytes(as: member) == true {
            owners[topic]?[partition] = nil
        }
        if owners[topic]?.isEmpty == true { owners[topic] = nil }
    }

    private mutating func resolve(_ pattern: String, to resolved: ResolvedPattern?) {
        for name in patterns[pattern]?.topics ?? [] { count(name) { $0.byPattern -= 1 } }
        patterns[pattern] = resolved
        for name in resolved?.topics ?? [] { count(name) { $0.byPattern += 1 } }
    }

    private mutating func count(_ topic: String, _ change: (inout Subscribers) -> Void) {
        let before = subscribers[topic]
        var after = before ?? Subscribers()
        change(&after)
        let isUnused = after == Subscribers()
        subscribers[topic] = isUnused ? nil : after
        if (before == nil) != isUnused { changedTopics.insert(topic) }
    }

    /// Decrements the member count of `old` and increments that of `new`, ignoring empty and `nil`
    /// values.
    private static func shift(_ counts: inout UTF8Dictionary<Int>, _ old: String?, _ new: String?) {
        guard !old.hasSameBytes(as: new) else { return }
        if let old, let count = counts[old] { counts[old] = count > 1 ? count - 1 : nil }
        if let new, !new.isEmpty { counts[new, default: 0] += 1 }
    }
}
