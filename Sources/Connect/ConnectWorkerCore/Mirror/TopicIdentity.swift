package import KafkaWire

/// Distinguishes a topic from earlier and later topics with the same name (ADR 79).
package struct TopicIdentity: Sendable, Hashable, CustomStringConvertible {
    fileprivate let clusterID: String
    package let topicID: KafkaUUID

    /// Returns nil for the zero ID, which brokers without topic IDs report.
    package init?(clusterID: String, topicID: KafkaUUID) {
        guard topicID != .zero else { return nil }
        self.clusterID = clusterID
        self.topicID = topicID
    }

    /// Parses a `description`. Returns nil for any other string.
    package init?(_ text: String) {
        guard let at = text.firstIndex(of: "@"), let id = KafkaUUID(String(text[..<at])) else {
            return nil
        }
        self.init(clusterID: String(text[text.index(after: at)...]), topicID: id)
    }

    /// `TOPIC_ID@CLUSTER_ID`.
    package var description: String { "\(topicID)@\(clusterID)" }
}

/// A partition's topic and range of offsets, as its cluster reports them.
package struct PartitionLog: Sendable {
    /// Nil if the cluster has no topic IDs. It must be read before the offsets.
    package let topic: TopicIdentity?
    /// The log start offset.
    package let start: Int64
    /// The offset after the last readable record.
    package let end: Int64
    /// In a remote partition, the offset below which the source partition has the same records at
    /// the same offsets, because a link copied them from here.
    package var sharedEnd: Int64 = 0

    package init(topic: TopicIdentity?, start: Int64, end: Int64) {
        self.topic = topic
        self.start = start
        self.end = end
    }

    /// Returns whether an offset that was recorded for the topic `old` refers to this log. If the
    /// identities do not decide it, any offset up to the end does.
    func accepts(_ offset: Int64, of old: TopicIdentity?) -> Bool {
        (old != nil && old == topic) || (!topic.replaces(old) && offset <= end)
    }
}

extension TopicIdentity? {
    /// Returns whether both identities are known, and are not the same.
    func differs(from other: TopicIdentity?) -> Bool {
        self != nil && other != nil && self != other
    }

    /// Returns whether both identities are known, and prove that `old` was deleted. A topic of
    /// another cluster does not, because a migration keeps the offsets but not the IDs.
    func replaces(_ old: TopicIdentity?) -> Bool {
        guard let self, let old else { return false }
        return self.clusterID == old.clusterID && self.topicID != old.topicID
    }
}
