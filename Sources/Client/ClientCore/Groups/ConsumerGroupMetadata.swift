import KafkaText

/// A consumer's group membership, for a producer that commits offsets on its behalf (KIP-447).
public struct ConsumerGroupMetadata: Sendable, Hashable {
    /// `group.id`
    @ComparedByBytes public var groupID: String
    /// The generation, or the member's epoch; -1 if the consumer is not a member of the group.
    public var generation: Int32
    /// The consumer's member id; empty if it is not a member of the group.
    @ComparedByBytes public var memberID: String
    /// `group.instance.id`
    @ComparedByBytes public var instanceID: String?

    public init(
        groupID: String, generation: Int32 = -1, memberID: String = "", instanceID: String? = nil
    ) {
        self.groupID = groupID
        self.generation = generation
        self.memberID = memberID
        self.instanceID = instanceID
    }
}

extension ConsumerCore {
    /// The consumer as a member of its group; `nil` without a `group.id`.
    public var groupMetadata: ConsumerGroupMetadata? {
        guard let group else { return nil }
        guard group.member.isMember else {
            return ConsumerGroupMetadata(groupID: group.settings.id)
        }
        return ConsumerGroupMetadata(
            groupID: group.settings.id, generation: group.member.epoch,
            memberID: group.member.memberID,
            instanceID: group.settings.instanceID)
    }
}
