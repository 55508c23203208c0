/// Names remote topics, and derives a topic's origin from its name.
public struct ReplicationPolicy: Sendable, Equatable {
    public enum Kind: Sendable {
        /// The topic `orders` of cluster `east` is named `east.orders` in other clusters.
        case prefix
        /// Topics keep their names, unless those end in `heartbeats`. Suitable only for one-way
        /// replication.
        case identity
        /// All topics keep their names, because they return to the cluster that a link has copied
        /// them from.
        case rollback
    }

    static let heartbeats = "heartbeats"

    public let kind: Kind
    public let separator: String
    /// The alias of the source cluster. `prefix` does not use it.
    public let source: String
    /// The separator in the names of internal topics.
    private let internalSeparator: String

    /// - Parameter separatesInternal: whether internal topics also use `separator`.
    public init(
        _ kind: Kind = .prefix, separator: String = ".", separatesInternal: Bool = true,
        source: String
    ) {
        self.kind = kind
        self.separator = separator
        self.source = source
        internalSeparator = separatesInternal ? separator : "."
    }

    /// Returns the kind for a policy class, or nil if the class is unknown.
    public static func kind(className: String) -> Kind? {
        switch className.split(separator: ".").last {
        case "DefaultReplicationPolicy": .prefix
        case "IdentityReplicationPolicy": .identity
        case "RollbackReplicationPolicy": .rollback
        default: nil
        }
    }

    private func keepsName(_ topic: String) -> Bool {
        kind == .rollback || kind == .identity && !topic.hasSuffix(Self.heartbeats)
    }

    /// Returns the name of a cluster's topic in the target cluster.
    public func remoteTopic(_ topic: String, of cluster: String) -> String {
        keepsName(topic) ? topic : cluster + separator + topic
    }

    /// Returns the alias of the cluster that a topic was replicated from, or nil for a local topic.
    public func source(of topic: String) -> String? {
        if keepsName(topic) { return source }
        return topic.firstRange(of: separator).map { String(topic[..<$0.lowerBound]) }
    }

    /// Returns the topic's name in the cluster that it was replicated from.
    public func upstreamTopic(_ topic: String) -> String? {
        if keepsName(topic) { return topic }
        return topic.firstRange(of: separator).map { String(topic[$0.upperBound...]) }
    }

    /// Returns the topic's name in the cluster where it originated.
    public func originalTopic(_ topic: String) -> String {
        guard let upstream = upstreamTopic(topic), upstream != topic else { return topic }
        return originalTopic(upstream)
    }

    public func isHeartbeats(_ topic: String) -> Bool {
        kind != .rollback && originalTopic(topic) == Self.heartbeats
    }

    /// Returns whether a topic is internal to Kafka or MirrorMaker (KIP-1074). The names of the
    /// workers' topics have dots with any separator.
    public func isInternal(_ topic: String) -> Bool {
        topic.hasPrefix("__") || topic.hasPrefix(".")
            || [".", internalSeparator].contains { separator in
                topic.hasPrefix("mm2") && topic.hasSuffix("\(separator)internal")
                    || topic.hasSuffix("\(separator)checkpoints\(separator)internal")
            }
    }

    /// Returns whether a topic has already passed through `cluster`, so that replicating it there
    /// would create a cycle.
    public func returns(_ topic: String, to cluster: String) -> Bool {
        guard let source = source(of: topic) else { return false }
        if source == cluster { return true }
        guard let upstream = upstreamTopic(topic), upstream != topic else { return false }
        return returns(upstream, to: cluster)
    }

    /// Returns the name of the topic that stores the offset syncs with a cluster.
    public func offsetSyncsTopic(_ cluster: String) -> String {
        let separator = internalSeparator
        return "mm2-offset-syncs\(separator)\(cluster)\(separator)internal"
    }

    /// Returns the name of the topic that stores the checkpoints of a cluster's groups.
    public func checkpointsTopic(_ cluster: String) -> String {
        "\(cluster)\(internalSeparator)checkpoints\(internalSeparator)internal"
    }
}
