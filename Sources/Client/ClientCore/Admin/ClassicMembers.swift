public import KafkaWire

/// Decodes the subscriptions and assignments of a classic consumer group, which are opaque to the
/// coordinator.
public enum ClassicMembers {
    /// Returns the topics of a subscription; empty if it cannot be decoded.
    public static func topics(_ metadata: [UInt8]) -> [String] {
        let subscription = try? MemberSubscription(
            memberID: "", instanceID: nil, metadata, for: .range)
        return subscription?.topics.sorted() ?? []
    }

    /// Returns the partitions of an assignment; empty if it cannot be decoded.
    public static func assignment(_ bytes: [UInt8]) -> [TopicPartition] {
        (try? MemberAssignment.decoded(bytes).sorted()) ?? []
    }
}
