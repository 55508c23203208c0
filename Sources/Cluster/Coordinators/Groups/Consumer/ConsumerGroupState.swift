import KafkaProtocol
import KafkaText
import KafkaWire

/// The state of a consumer group, built by replaying its records.
struct ConsumerGroupState: LoggedGroup {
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

    let groupID: String
    /// Incremented by each change that requires a new assignment.
    private(set) var groupEpoch: Int32 = 1
    /// The hash of the subscribed topics' metadata.
    private(set) var metadataHash: Int64 = 0
    /// The group epoch for which the target assignment was computed, or -1 once it is deleted.
    private(set) var assignmentEpoch: Int32 = 1
    /// When the target assignment was computed, in milliseconds since 1970, or 0 if unknown.
    private(set) var assignmentTimestamp: Int64 = 0

    private(set) var members: UTF8Dictionary<ConsumerGroupMember> = [:]
    /// Static members by instance id.
    private(set) var staticMembers: UTF8Dictionary<String> = [:]
    private(set) var targets: UTF8Dictionary<PartitionsByTopic> = [:]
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
    /// Whether a tombstone has deleted the group.
    private(set) var isDeleted = false
    /// The topics added to or removed from the subscription since the last `takeTurnedTopics`.
    private var turnedTopics: UTF8Set = []

    init(_ groupID: String) { self.groupID = groupID }

    // MARK: Queries

    /// Returns the member with the given instance id.
    func staticMember(_ instanceID: String?) -> ConsumerGroupMember? {
        instanceID.flatMap { staticMembers[$0] }.flatMap { members[$0] }
    }

    func target(of member: String) -> PartitionsByTopic { targets[member] ?? [:] }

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
        UTF8Set(member.topicNames).union(patterns[member.topicRegex]?.topics ?? [])
    }

    /// `Empty`, `Assigning`, `Reconciling` or `Stable`.
    var name: String {
        if members.isEmpty { return "Empty" }
        if groupEpoch > assignmentEpoch { return "Assigning" }
        let isStable = members.values.allSatisfy { $0.isReconciled(to: assignmentEpoch) }
        return isStable ? "Stable" : "Reconciling"
    }

    // MARK: Replay

    /// Applies a record of this group. Records of other group types are ignored.
    mutating func apply(_ record: GroupRecord) {
        switch record {
        case .consumerGroup(_, let value):
            isDeleted = value == nil
            groupEpoch = value?.epoch ?? groupEpoch
            metadataHash = value?.metadataHash ?? 0
        case .partitionMetadata(_, let value): hasPartitionMetadata = value != nil
        case .memberMetadata(let key, let value?):
            var member = members[key.memberID] ?? ConsumerGroupMember(id: key.memberID)
            member.update(value)
            put(member)
        case .memberMetadata(let key, nil): remove(key.memberID)
        case .targetMetadata(_, let value):
            assignmentEpoch = value?.assignmentEpoch ?? -1
            assignmentTimestamp = value?.assignmentTimestamp ?? 0
        case .targetMember(let key, let value):
            targets[key.memberID] = value.map { value in
                Dictionary(
                    value.topicPartitions.filter { !$0.partitions.isEmpty }.map {
                        ($0.topicID, $0.partitions.sorted())
                    }, uniquingKeysWith: { $1 })
            }
        case .currentAssignment(let key, let value?):
            var member = members[key.memberID] ?? ConsumerGroupMember(id: key.memberID)
            member.update(value)
            put(member)
        case .currentAssignment(let key, nil):
            guard var member = members[key.memberID] else { return }
            member.epoch = ConsumerGroupMember.leaving
            member.previousEpoch = ConsumerGroupMember.leaving
            member.assigned = [:]
            member.pendingRevocation = [:]
            put(member)
        case .regularExpression(let key, let value):
            resolve(
                key.regularExpression,
                to: value.map {
                    ResolvedPattern(
                        topics: ConsumerGroupMember.normalized($0.topics), version: $0.version,
                        timestamp: $0.timestamp)
                })
        default: break
        }
    }

    private mutating func put(_ member: ConsumerGroupMember) {
        let old = members.updateValue(member, forKey: member.id)
        recount(old, member)
        move(old, member)
    }

    private mutating func remove(_ id: String) {
        guard let member = members.removeValue(forKey: id) else { return }
        recount(member, nil)
        move(member, nil)
    }

    // MARK: Counts

    /// Returns the topics added to or removed from the subscription since the last call.
    mutating func takeTurnedTopics() -> UTF8Set {
        defer { turnedTopics = [] }
        return turnedTopics
    }

    /// Updates the subscription and preference counts when `new` replaces `old`.
    private mutating func recount(_ old: ConsumerGroupMember?, _ new: ConsumerGroupMember?) {
        if let instance = old?.instanceID, staticMembers[instance].hasSameBytes(as: old?.id) {
            staticMembers[instance] = nil
        }
        if let new, let instance = new.instanceID { staticMembers[instance] = new.id }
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
        let isLeft = after == Subscribers()
        subscribers[topic] = isLeft ? nil : after
        if (before == nil) != isLeft { turnedTopics.insert(topic) }
    }

    /// Moves one count from `old` to `new`, ignoring empty and `nil` values.
    private static func shift(_ counts: inout UTF8Dictionary<Int>, _ old: String?, _ new: String?) {
        guard !old.hasSameBytes(as: new) else { return }
        if let old, let count = counts[old] { counts[old] = count > 1 ? count - 1 : nil }
        if let new, !new.isEmpty { counts[new, default: 0] += 1 }
    }
}
