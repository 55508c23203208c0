import KafkaProtocol
import KafkaWire

/// State about internal topics that must survive a controller failover: operator overrides and
/// unfinished replica growth.
///
/// It is stored in the cluster-wide broker config `martlet.internal.topics` as a list of
/// `TOPIC:NOTE`, because no other metadata record can hold it without interference from Apache
/// Kafka nodes.
struct InternalTopicMarkers {
    enum Note: String {
        /// An operator has chosen the replicas, so none are added.
        case manualReplicas = "manual-replicas"
        /// An operator has set `min.insync.replicas`, so it is left unchanged.
        case manualMinimum = "manual-min-isr"
        /// Replicas are being added, and `min.insync.replicas` has yet to be raised.
        case growing
    }

    static let key = "martlet.internal.topics"
    private let before: String?
    /// The `TOPIC:NOTE` entries of `martlet.internal.topics`, sorted, including unrecognized ones.
    private var entries: [String]

    init(_ image: MetadataImage) {
        before = image.configs[.allBrokers][Self.key]
        entries = (before ?? "").split(separator: ",").map(String.init)
    }

    private static func entry(_ note: Note, _ topic: InternalTopic) -> String {
        "\(topic.name):\(note.rawValue)"
    }

    func has(_ note: Note, of topic: InternalTopic) -> Bool {
        entries.contains(Self.entry(note, topic))
    }

    mutating func add(_ note: Note, of topic: InternalTopic) {
        if !has(note, of: topic) { entries = (entries + [Self.entry(note, topic)]).sorted() }
    }

    mutating func remove(_ note: Note, of topic: InternalTopic) {
        entries.removeAll { $0 == Self.entry(note, topic) }
    }

    /// The records that store the entries in `martlet.internal.topics`; empty if they are
    /// unchanged.
    var records: [MetadataRecord] {
        let value = entries.isEmpty ? nil : entries.joined(separator: ",")
        if value == before { return [] }
        return [.configRecord(ConfigRecord(.allBrokers, Self.key, value))]
    }
}

extension Controller {
    /// Returns the records that mark an operator's choices, so that the controller does not
    /// override them.
    ///
    /// - Parameters:
    ///   - replicas: Topics to which an operator gives fewer replicas than the controller would.
    ///   - minimum: Topics whose `min.insync.replicas` an operator sets or removes.
    func recordsMarking(
        manualReplicas replicas: Set<String> = [], manualMinimum minimum: Set<String> = []
    ) -> [MetadataRecord] {
        var notes = InternalTopicMarkers(image)
        for topic in InternalTopic.allCases where !isReplicationConfigured(of: topic) {
            if replicas.contains(topic.name) { notes.add(.manualReplicas, of: topic) }
            if minimum.contains(topic.name) {
                notes.add(.manualMinimum, of: topic)
                notes.remove(.growing, of: topic)
            }
        }
        return notes.records
    }
}
