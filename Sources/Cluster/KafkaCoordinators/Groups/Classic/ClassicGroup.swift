import KafkaProtocol
import KafkaText
import KafkaWire

/// The state of a classic group. A group that does not exist is reported as `Dead`.
enum ClassicGroupState: String {
    /// No members; there may be committed offsets.
    case empty = "Empty"
    /// Members must rejoin for the next generation. The state ends when all have joined or the
    /// rebalance times out.
    case preparingRebalance = "PreparingRebalance"
    /// The generation has started and awaits the leader's assignment.
    case completingRebalance = "CompletingRebalance"
    /// Every member can fetch its assignment with SyncGroup.
    case stable = "Stable"
}

/// A group that uses the classic protocol, in which one member, the leader, assigns partitions to
/// all. A group that has no members and only holds committed offsets is also a classic group.
///
///     empty ─→ preparingRebalance ─→ completingRebalance ─→ stable
///       ↑─────────┘ ↑─────────────────────┴───────────────────┘
///
/// Invariants: all members have a protocol in common; `generation` grows on each transition to
/// `completingRebalance` or `empty`; an instance id names one member; the leader is a member.
/// The log holds only the last generation that became stable or empty.
final class ClassicGroup {
    let groupID: String
    private(set) var state = ClassicGroupState.empty
    /// The previous state, or `nil` initially.
    private(set) var previousState: ClassicGroupState?
    /// When `state` began, in milliseconds since 1970, or -1 if an old log does not record it.
    private(set) var stateSinceMs: Int64
    /// The group's protocol type, such as `consumer`, or `nil` if it never had members.
    var protocolType: String?
    /// The protocol selected for the current generation; for consumers, the assignor's name.
    var protocolName: String?
    var generation: Int32 = 0
    var leaderID: String?
    private(set) var members: UTF8Dictionary<ClassicMember> = [:]
    /// The member ids of static members, by `group.instance.id`.
    private(set) var staticMembers: UTF8Dictionary<String> = [:]
    /// Member ids that were issued but have not joined yet (KIP-394).
    var pendingJoinMembers: UTF8Set = []
    /// The members of the generation that have not sent SyncGroup yet.
    var pendingSyncMembers: UTF8Set = []
    /// The topics that the members subscribe to, or `nil` if they cannot be determined.
    var subscribedTopics: UTF8Set?
    /// The remaining initial rebalance delay, or `nil` if none is running.
    var initialDelay: InitialDelay?
    private var supporters: UTF8Dictionary<Int> = [:]
    private var nextNumber: UInt64 = 0

    /// The state of the initial rebalance delay, during which a group waits for more members.
    struct InitialDelay {
        /// The length of the current wait for new members, and the time left for extending it, in
        /// milliseconds.
        var roundMs: Int32
        var remainingMs: Int32
        var memberAdded = false
    }

    init(_ groupID: String, stateSinceMs: Int64) {
        self.groupID = groupID
        self.stateSinceMs = stateSinceMs
    }

    /// Creates a group from its log record.
    convenience init(_ groupID: String, _ value: GroupMetadataValue) {
        self.init(groupID, stateSinceMs: value.currentStateTimestamp)
        protocolType = value.protocolType.isEmpty ? nil : value.protocolType
        protocolName = value.protocol
        generation = value.generation
        leaderID = value.leader
        for member in value.members {
            add(
                ClassicMember(
                    memberID: member.memberID, instanceID: member.groupInstanceID,
                    clientID: member.clientID, clientHost: member.clientHost,
                    rebalanceTimeoutMs: member.rebalanceTimeout == -1
                        ? member.sessionTimeout : member.rebalanceTimeout,
                    sessionTimeoutMs: member.sessionTimeout,
                    protocols: [.init(name: value.protocol ?? "", metadata: member.subscription)],
                    assignment: member.assignment),
                type: value.protocolType)
        }
        state = members.isEmpty ? .empty : .stable
        subscribedTopics = readSubscribedTopics()
    }

    // MARK: Members

    /// Members in the order in which they joined.
    var sortedMembers: [ClassicMember] { members.values.sorted { $0.number < $1.number } }

    var hasAllJoined: Bool {
        pendingJoinMembers.isEmpty && members.values.allSatisfy(\.isAwaitingJoin)
    }

    /// The largest rebalance timeout among the members.
    var rebalanceTimeoutMs: Int32 { members.values.map(\.rebalanceTimeoutMs).max() ?? 0 }

    func isLeader(_ memberID: String) -> Bool { leaderID.hasSameBytes(as: memberID) }

    /// Adds a member.
    ///
    /// - Precondition: The group supports one of its protocols, and its instance id is not in use.
    func add(_ member: ClassicMember, type: String) {
        if members.isEmpty { protocolType = type }
        if let instance = member.instanceID { staticMembers[instance] = member.memberID }
        if leaderID == nil { leaderID = member.memberID }
        member.number = nextNumber
        nextNumber += 1
        members[member.memberID] = member
        count(member, 1)
        pendingJoinMembers.remove(member.memberID)
    }

    /// Removes a member or a pending member id. If it was the leader, the oldest remaining member
    /// becomes the leader.
    func remove(_ memberID: String) {
        if let member = members.removeValue(forKey: memberID) {
            count(member, -1)
            if let instance = member.instanceID { staticMembers[instance] = nil }
        }
        if isLeader(memberID) {
            leaderID = members.values.min { $0.number < $1.number }?.memberID
        }
        pendingJoinMembers.remove(memberID)
        pendingSyncMembers.remove(memberID)
    }

    /// Replaces a static member with a new incarnation under a new member id.
    func replace(_ old: ClassicMember, by memberID: String) -> ClassicMember {
        let member = ClassicMember(replacing: old, memberID: memberID)
        member.number = old.number
        members[old.memberID] = nil
        members[memberID] = member
        if isLeader(old.memberID) { leaderID = memberID }
        if let instance = old.instanceID { staticMembers[instance] = memberID }
        pendingSyncMembers.remove(old.memberID)
        return member
    }

    /// Updates a member from the JoinGroup request with which it rejoins.
    func update(_ member: ClassicMember, _ request: JoinGroupRequest) {
        count(member, -1)
        member.protocols = request.protocols
        count(member, 1)
        member.rebalanceTimeoutMs = request.rebalanceTimeoutMs
        member.sessionTimeoutMs = request.sessionTimeoutMs
    }

    private func count(_ member: ClassicMember, _ step: Int) {
        for name in member.protocolNames { supporters[name, default: 0] += step }
    }

    /// Checks that `memberID` is a member and, if an instance id is given, that it owns that id.
    func rejection(of memberID: String, instanceID: String?) -> KafkaError {
        if let instanceID {
            guard let current = staticMembers[instanceID] else { return .unknownMemberID }
            if !current.hasSameBytes(as: memberID) { return .fencedInstanceID }
        }
        return members[memberID] == nil ? .unknownMemberID : .none
    }

    /// Elects a member that has rejoined as leader if the current leader has not rejoined.
    ///
    /// - Returns: Whether the resulting leader has rejoined.
    func electJoinedLeader() -> Bool {
        guard let leaderID else { return false }
        if members[leaderID]?.isAwaitingJoin == true { return true }
        guard let next = sortedMembers.first(where: \.isAwaitingJoin) else { return false }
        self.leaderID = next.memberID
        return true
    }

    // MARK: Protocols

    /// Returns whether a member with this protocol type and these protocols can join.
    func supports(_ type: String, _ protocols: [ClassicMember.OfferedProtocol]) -> Bool {
        guard state != .empty else { return !type.isEmpty && !protocols.isEmpty }
        return protocolType.hasSameBytes(as: type)
            && protocols.contains { supporters[$0.name, default: 0] == members.count }
    }

    /// Returns the protocol that all members support and most prefer. The oldest member breaks
    /// ties.
    func selectProtocol() -> String? {
        let sorted = sortedMembers
        let candidates = UTF8Set(supporters.filter { $0.value == members.count }.keys)
        var votes: UTF8Dictionary<Int> = [:]
        for member in sorted {
            if let vote = member.vote(candidates) { votes[vote, default: 0] += 1 }
        }
        let maximum = votes.values.max()
        return sorted.first?.protocols.first { votes[$0.name] == maximum }?.name
    }

    /// Returns the topics that the members subscribe to. Returns `nil` if they are not consumers or
    /// a subscription cannot be parsed.
    private func readSubscribedTopics() -> UTF8Set? {
        guard protocolType == "consumer" else { return nil }
        if members.isEmpty { return [] }
        guard let protocolName else { return nil }
        var topics: UTF8Set = []
        for member in members.values {
            guard let read = Self.topics(inSubscription: member.metadata(of: protocolName)) else {
                return nil
            }
            topics.formUnion(read)
        }
        return topics
    }

    /// Parses a subscription as version 0, which is a prefix of all later versions.
    private static func topics(inSubscription metadata: [UInt8]) -> [String]? {
        do throws(WireError) {
            // Safe because `UInt8` has no padding.
            var reader = unsafe WireReader(metadata.span.bytes)
            _ = try reader.readInt16()
            return try ConsumerProtocolSubscription(from: &reader, version: 0).topics
        } catch {
            return nil
        }
    }

    // MARK: States

    func transition(to next: ClassicGroupState, _ now: ClockReading) {
        previousState = state
        state = next
        stateSinceMs = now.wallMs
    }

    /// Starts the next generation with the current members.
    func beginGeneration(_ now: ClockReading) {
        generation &+= 1
        protocolName = members.isEmpty ? nil : selectProtocol()
        subscribedTopics = readSubscribedTopics()
        transition(to: members.isEmpty ? .empty : .completingRebalance, now)
        pendingSyncMembers = []
    }

    /// Becomes stable at the epoch of a downgraded consumer group, whose members keep their
    /// assignments.
    func resumeAfterDowngrade(generation: Int32, _ now: ClockReading) {
        self.generation = generation
        protocolName = selectProtocol()
        subscribedTopics = readSubscribedTopics()
        transition(to: .stable, now)
    }

    /// The log record for this group.
    var record: GroupRecord {
        let protocolName = protocolName ?? ""
        return .groupMetadata(
            GroupMetadataKey(group: groupID),
            GroupMetadataValue(
                protocolType: protocolType ?? "", generation: generation,
                protocol: self.protocolName, leader: leaderID,
                currentStateTimestamp: stateSinceMs,
                members: sortedMembers.map { member in
                    .init(
                        memberID: member.memberID, groupInstanceID: member.instanceID,
                        clientID: member.clientID, clientHost: member.clientHost,
                        rebalanceTimeout: member.rebalanceTimeoutMs,
                        sessionTimeout: member.sessionTimeoutMs,
                        subscription: member.metadata(of: protocolName),
                        assignment: member.assignment)
                }))
    }
}
