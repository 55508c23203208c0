import KafkaConfig
import KafkaText
import KafkaWire
import RemoteLog
import ToolSupport

/// A stored topic that `restore-topic` can restore, with the times that distinguish namesakes.
struct RestoreSource {
    let topic: StoreSurvey.Topic
    /// In ms since 1970; `nil` unless a deletion has recorded it.
    private let deletedMs: Int64?

    /// Returns the only stored topic with this name and, unless it is `nil`, this ID.
    static func choose(
        named name: String, id: String?, in survey: StoreSurvey, _ store: NodeStore
    ) throws(Failure) -> Self {
        let all = survey.restorableTopics(named: name)
        let matching = all.filter { id == nil || $0.id.description == id }
        if matching.count == 1 { return try Self(matching[0], store) }
        guard !all.isEmpty else {
            throw Failure(
                "The remote store has no topic \(name) that can be restored.",
                remedy: "Only tiered topics are stored, and deleted ones only for "
                    + "\(ConfigKey.martletRemoteDeletedTopicRetentionMs). If the topic exists, "
                    + "upload it with martlet remote-storage backup.")
        }
        var choices: [Self] = []
        for topic in all { choices.append(try Self(topic, store)) }
        let list = choices.sorted { $0.orderMs < $1.orderMs }.map(\.summary)
        throw Failure(
            "The stored topics named \(name) are \(list.joined(separator: ", ")).",
            remedy: "Choose one with --topic-id. The newest is last.")
    }

    private init(_ topic: StoreSurvey.Topic, _ store: NodeStore) throws(Failure) {
        self.topic = topic
        guard topic.state == .deleted else {
            deletedMs = nil
            return
        }
        deletedMs = try store.run { $0.loadDeletionReport(of: topic, then: $1) }.deletedMs
    }

    /// The line of the plan that dates a topic which no longer exists.
    var dating: String? {
        guard !topic.isLive, let (event, ms) = lastEvent else { return nil }
        return "Its \(event) was at \(Self.text(ms)), \(StoreReports.age(ms)) ago."
    }

    static func size(of segments: [RemoteSegment]) -> String {
        Formatting.bytes(segments.reduce(0) { $0 + Int64($1.size) })
    }

    private var segments: [RemoteSegment] {
        topic.partitions.values.flatMap { $0.catalog?.segments ?? [] }
    }

    private var lastEvent: (name: String, ms: Int64)? {
        if let deletedMs { return ("deletion", deletedMs) }
        return segments.map(\.maxTimestamp).filter { $0 >= 0 }.max().map { ("last record", $0) }
    }

    private var orderMs: Int64 { topic.isLive ? .max : lastEvent?.ms ?? .min }

    private var summary: String {
        let state = topic.isLive ? "exists" : topic.state == .deleted ? "deleted" : "excluded"
        let time = lastEvent.map { ", \($0.name) at \(Self.text($0.ms))" } ?? ""
        return "\(topic.id) (\(state), \(Self.size(of: segments))\(time))"
    }

    private static func text(_ ms: Int64) -> String { ISOInstant(milliseconds: ms).text() }
}
