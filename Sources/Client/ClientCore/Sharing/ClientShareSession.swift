import KafkaProtocol
import KafkaWire

/// A consumer's share session with one broker. It has at most one request in flight, because each
/// request must carry the next epoch.
struct ClientShareSession {
    /// The request in flight.
    struct Request {
        var acknowledgements: [PendingAcknowledgement]
        var sent: ClientInstant
        /// The number of records that it may acquire; 0 for a ShareAcknowledge request.
        var maxRecords = 0
        /// When those records may be requested from other brokers, because this one is too slow.
        var reservedUntil: ClientInstant?
        /// Whether the broker may delay its response.
        var waits = false
        var closes = false
    }

    /// The connection on which the session was opened; `nil` if it is not open. A broker releases
    /// the member's records when that connection closes.
    private(set) var connection: ConnectionID?
    private var epoch: Int32 = 0
    /// The partitions that the broker fetches for this session.
    private(set) var partitions: Set<SharedPartition> = []
    /// The acknowledgements that have not been sent, oldest first.
    var queue: [PendingAcknowledgement] = []
    var inFlight: Request?
    /// The lock duration that the broker reported last.
    var lockDuration = Duration.seconds(30)
    /// The number of consecutive fetches that acquired nothing.
    var emptyFetches = 0
    /// The number of consecutive requests that failed as a whole.
    var failures = 0
    /// The earliest time for a fetch that carries no acknowledgements.
    var notBefore: ClientInstant?
    /// The position of the last fetch among those of all sessions.
    var lastFetch: UInt64 = 0

    var isOpen: Bool { connection != nil }
    /// Whether the broker may have more records, as its last response had some.
    var hasBacklog: Bool { isOpen && emptyFetches == 0 }
    /// The number of the oldest acknowledgement without a result.
    var oldestAcknowledgement: UInt64? {
        [queue.first, inFlight?.acknowledgements.first].compactMap { $0?.number }.min()
    }

    /// Forgets the session, and returns its acknowledgements without a result.
    mutating func reset() -> [PendingAcknowledgement] {
        defer {
            connection = nil
            epoch = 0
            partitions = []
            queue = []
            inFlight = nil
        }
        return (inFlight?.acknowledgements ?? []) + queue
    }

    /// Removes and returns the oldest acknowledgement and all that may share its request.
    mutating func takeAcknowledgements() -> [PendingAcknowledgement] {
        guard let compatibility = queue.first?.compatibility else { return [] }
        defer { queue.removeAll { $0.compatibility == compatibility } }
        return queue.filter { $0.compatibility == compatibility }
    }

    private mutating func takeEpoch() -> Int32 {
        defer { epoch = epoch == .max ? 1 : epoch + 1 }
        return epoch
    }

    /// Returns the next ShareFetch request, which opens the session on `connection` if necessary
    /// and changes its partitions to `wanted`.
    mutating func fetchRequest(
        _ wanted: Set<SharedPartition>, _ acknowledgements: [PendingAcknowledgement],
        on connection: ConnectionID?
    ) -> ShareFetchRequest {
        let ranges = AcknowledgedRange.byPartition(acknowledgements)
        var request = ShareFetchRequest(shareSessionEpoch: takeEpoch())
        request.topics = Self.byTopic(wanted.subtracting(partitions).union(ranges.keys)).map {
            topic in
            .init(
                topicID: topic.id,
                partitions: topic.partitions.map { partition in
                    .init(
                        partitionIndex: partition.index,
                        acknowledgementBatches: (ranges[partition] ?? []).map {
                            .init(
                                firstOffset: $0.first, lastOffset: $0.last,
                                acknowledgeTypes: [$0.type])
                        })
                })
        }
        request.forgottenTopicsData = Self.byTopic(partitions.subtracting(wanted)).map {
            .init(topicID: $0.id, partitions: $0.partitions.map(\.index))
        }
        partitions = wanted
        self.connection = connection
        return request
    }

    /// Returns the next ShareAcknowledge request.
    mutating func acknowledgeRequest(
        _ acknowledgements: [PendingAcknowledgement], closes: Bool
    ) -> ShareAcknowledgeRequest {
        let ranges = AcknowledgedRange.byPartition(acknowledgements)
        var request = ShareAcknowledgeRequest(shareSessionEpoch: closes ? -1 : takeEpoch())
        request.isRenewAck = acknowledgements.first?.outcome == .renew
        request.topics = Self.byTopic(Set(ranges.keys)).map { topic in
            .init(
                topicID: topic.id,
                partitions: topic.partitions.map { partition in
                    .init(
                        partitionIndex: partition.index,
                        acknowledgementBatches: (ranges[partition] ?? []).map {
                            .init(
                                firstOffset: $0.first, lastOffset: $0.last,
                                acknowledgeTypes: [$0.type])
                        })
                })
        }
        return request
    }

    private static func byTopic(
        _ partitions: Set<SharedPartition>
    ) -> [(id: KafkaUUID, partitions: [SharedPartition])] {
        Dictionary(grouping: partitions.sorted(), by: \.topicID).sorted { $0.key < $1.key }
            .map { ($0.key, $0.value) }
    }
}
