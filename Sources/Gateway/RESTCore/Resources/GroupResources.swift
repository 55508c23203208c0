public import KafkaText
import KafkaWire

/// A member of a consumer group.
public struct ConsumerMember: Sendable {
    public let id: String
    public let instanceID: String?
    public let clientID: String

    public init(_ id: String, instanceID: String?, clientID: String) {
        self.id = id
        self.instanceID = instanceID
        self.clientID = clientID
    }
}

/// A group's lag in one partition.
public struct GroupLag: Sendable {
    public let topic: String
    public let partition: Int32
    public let currentOffset: Int64
    public let endOffset: Int64
    /// The member to which the partition is assigned; nil if it is unassigned.
    public let member: ConsumerMember?

    public init(
        _ topic: String, _ partition: Int32, currentOffset: Int64, endOffset: Int64,
        member: ConsumerMember?
    ) {
        self.topic = topic
        self.partition = partition
        self.currentOffset = currentOffset
        self.endOffset = endOffset
        self.member = member
    }

    var lag: Int64 { max(0, endOffset.saturatingDifference(currentOffset)) }
}

/// The v3 resources for consumer groups.
extension Resources {
    /// Returns the resource for a group.
    ///
    /// - Parameters:
    ///   - state: the protocol's name for it, such as `PreparingRebalance`.
    ///   - type: `Classic` or `Consumer`.
    ///   - isMixed: whether it has members of both protocols.
    public func group(
        _ id: String, isSimple: Bool, assignor: String, state: String, type: String, isMixed: Bool,
        coordinator: Int32
    ) -> JSONValue {
        item(
            "KafkaConsumerGroup", ["consumer-groups", id], ["consumer-group=\(id)"],
            [
                "consumer_group_id": .string(id), "is_simple": .boolean(isSimple),
                "partition_assignor": .string(assignor), "state": .string(Self.upperCased(state)),
                "type": .string(Self.upperCased(type)),
                "is_mixed_consumer_group": .boolean(isMixed),
                "coordinator": related("brokers", "\(coordinator)"),
                "consumers": related("consumer-groups", id, "consumers"),
                "lag_summary": related("consumer-groups", id, "lag-summary"),
            ])
    }

    /// Converts `PreparingRebalance` to `PREPARING_REBALANCE`.
    static func upperCased(_ words: String) -> String {
        guard !words.isEmpty else { return "UNKNOWN" }
        var text = ""
        for character in words {
            if character.isUppercase, !text.isEmpty { text.append("_") }
            text += character.uppercased()
        }
        return text
    }

    /// Returns the resource for a member.
    public func consumer(_ member: ConsumerMember, in group: String) -> JSONValue {
        item(
            "KafkaConsumer", ["consumer-groups", group, "consumers", member.id],
            ["consumer-group=\(group)", "consumer=\(member.id)"],
            [
                "consumer_group_id": .string(group), "consumer_id": .string(member.id),
                "instance_id": .stringOrNull(member.instanceID),
                "client_id": .string(member.clientID),
                "assignments": related(
                    "consumer-groups", group, "consumers", member.id, "assignments"),
            ])
    }

    /// Returns the resource for a partition that is assigned to a member.
    public func assignment(
        _ topic: String, _ partition: Int32, to member: String, in group: String
    ) -> JSONValue {
        let position = [topic, "partitions", "\(partition)"]
        return item(
            "KafkaConsumerAssignment",
            ["consumer-groups", group, "consumers", member, "assignments"] + position,
            [
                "consumer-group=\(group)", "consumer=\(member)",
                "assignment=\(topic)/partition=\(partition)",
            ],
            [
                "consumer_group_id": .string(group), "consumer_id": .string(member),
                "topic_name": .string(topic), "partition_id": .integer(partition),
                "partition": related("topics", topic, "partitions", "\(partition)"),
                "lag": related(
                    "consumer-groups", group, "lags", topic, "partitions", "\(partition)"),
            ])
    }

    /// Returns the resource for the lag in one partition.
    public func lag(_ lag: GroupLag, in group: String) -> JSONValue {
        item(
            "KafkaConsumerLag",
            ["consumer-groups", group, "lags", lag.topic, "partitions", "\(lag.partition)"],
            ["consumer-group=\(group)", "lag=\(lag.topic)/partition=\(lag.partition)"],
            [
                "consumer_group_id": .string(group), "topic_name": .string(lag.topic),
                "partition_id": .integer(lag.partition),
                "consumer_id": .string(lag.member?.id ?? ""),
                "instance_id": .stringOrNull(lag.member?.instanceID),
                "client_id": .string(lag.member?.clientID ?? ""),
                "current_offset": .integer(lag.currentOffset),
                "log_end_offset": .integer(lag.endOffset),
                "lag": .integer(lag.lag),
            ])
    }

    /// Returns a group's maximum and total lag, or nil if it has no offsets.
    public func lagSummary(_ lags: [GroupLag], of group: String) -> JSONValue? {
        guard let maximum = lags.max(by: { $0.lag < $1.lag }) else { return nil }
        return item(
            "KafkaConsumerGroupLagSummary", ["consumer-groups", group, "lag-summary"],
            ["consumer-group=\(group)", "lag-summary"],
            [
                "consumer_group_id": .string(group),
                "max_lag_consumer_id": .string(maximum.member?.id ?? ""),
                "max_lag_instance_id": .stringOrNull(maximum.member?.instanceID),
                "max_lag_client_id": .string(maximum.member?.clientID ?? ""),
                "max_lag_topic_name": .string(maximum.topic),
                "max_lag_partition_id": .integer(maximum.partition),
                "max_lag": .integer(maximum.lag),
                "total_lag": .integer(lags.reduce(Int64(0)) { $0.saturatingSum($1.lag) }),
                "max_lag_consumer": maximum.member.map {
                    related("consumer-groups", group, "consumers", $0.id)
                } ?? .null,
                "max_lag_partition": related(
                    "topics", maximum.topic, "partitions", "\(maximum.partition)"),
            ])
    }
}
