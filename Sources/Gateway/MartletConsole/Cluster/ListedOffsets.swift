import MartletClient

/// The offsets that the leaders reported, and why others are missing.
struct ListedOffsets: Sendable {
    var found: [TopicPartition: Int64] = [:]
    /// The error of each partition that exists but whose offset is unknown.
    var failures: [TopicPartition: ClientError] = [:]
}

extension Admin {
    /// Lists offsets without failing as a whole. A partition that no longer exists is omitted.
    func availableOffsets(_ partitions: [TopicPartition], _ spec: OffsetSpec) async -> ListedOffsets
    {
        var listed = ListedOffsets()
        guard !partitions.isEmpty else { return listed }
        let specs = Dictionary(partitions.map { ($0, spec) }, uniquingKeysWith: { $1 })
        do throws(ClientError) {
            listed.found.reserveCapacity(specs.count)
            for (id, result) in try await listOffsets(specs) {
                switch result {
                case .success(let found): listed.found[id] = found.offset?.rawValue
                case .failure(let error):
                    if error.kafkaError != .unknownTopicOrPartition { listed.failures[id] = error }
                }
            }
        } catch { listed.failures = specs.mapValues { _ in error } }
        return listed
    }
}

/// The offsets and sizes of all partitions at one instant, from which rates are computed.
struct LogPositions: Sendable {
    struct Position: Sendable {
        let start: Int64
        let end: Int64
        let bytes: Int64?
    }

    let time: ContinuousClock.Instant
    /// The positions by topic and partition. The ID differs if a topic was created again.
    private var topics: [String: (id: KafkaUUID, partitions: [Position?])] = [:]

    init(_ snapshot: ClusterSnapshot) {
        time = snapshot.measuredAt ?? .now
        for topic in snapshot.topics {
            let positions = topic.partitions.map { part -> Position? in
                guard let start = part.start, let end = part.end else { return nil }
                return Position(start: start, end: end, bytes: part.bytes)
            }
            topics[topic.name] = (topic.id, positions)
        }
    }

    /// Returns a topic's positions by partition; nil if the topic was not known.
    func partitions(of topic: ClusterSnapshot.Topic) -> [Position?]? {
        topics[topic.name].flatMap { $0.id == topic.id ? $0.partitions : nil }
    }
}
