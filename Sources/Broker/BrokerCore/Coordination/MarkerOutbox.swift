import ClusterPeers
import KafkaCoordinators
import KafkaProtocol
import KafkaWire

/// One event loop's queue of transaction markers for other brokers. Markers that arrive while a
/// broker is at its in-flight limit are batched into one request.
struct MarkerOutbox {
    /// One transaction's marker for the partitions of one broker.
    struct Item {
        let marker: CoordinatorMarker
        let partitions: [TopicPartition]
        let done: ([TopicPartition: KafkaError], ClockReading) -> Void
    }
    private var queues: [Int32: [Item]] = [:]
    private var inFlight: [Int32: Int] = [:]
    /// Limits the reports of failed requests.
    var failures = PeerFailureCounts()

    /// The maximum number of in-flight marker requests from one loop to one broker.
    static let maxInFlight = 5
    /// The maximum number of partitions in one WriteTxnMarkers request, unless a single transaction
    /// has more.
    static let maxPartitions = 5000

    mutating func add(_ item: Item, to broker: Int32) { queues[broker, default: []].append(item) }

    /// Dequeues the markers for the next WriteTxnMarkers request to a broker, and counts that
    /// request as in flight. Returns `nil` if none is queued or the limit of in-flight requests is
    /// reached.
    mutating func next(for broker: Int32) -> [Item]? {
        guard let queue = queues[broker], !queue.isEmpty,
            inFlight[broker, default: 0] < Self.maxInFlight
        else { return nil }
        var count = 0
        var partitions = 0
        while count < queue.count,
            count == 0 || partitions + queue[count].partitions.count <= Self.maxPartitions
        {
            partitions += queue[count].partitions.count
            count += 1
        }
        queues[broker] = count == queue.count ? nil : Array(queue[count...])
        inFlight[broker, default: 0] += 1
        return Array(queue[..<count])
    }

    /// Records that a WriteTxnMarkers request to a broker is no longer in flight.
    mutating func finished(for broker: Int32) {
        let left = inFlight[broker, default: 1] - 1
        inFlight[broker] = left > 0 ? left : nil
    }
}

extension MarkerOutbox.Item {
    /// The item as an entry of a WriteTxnMarkers request.
    var wire: WriteTxnMarkersRequest.WritableTxnMarker {
        .init(
            producerID: marker.producerID.rawValue, producerEpoch: marker.producerEpoch,
            transactionResult: marker.marker.isCommit,
            topics: partitions.byTopic.map {
                .init(name: $0.topic, partitionIndexes: $0.partitions)
            }, coordinatorEpoch: marker.marker.coordinatorEpoch,
            transactionVersion: Int8(clamping: marker.transactionVersion))
    }

    /// Returns the broker's result for each partition. A partition missing from the response gets a
    /// retriable error.
    func results(in response: WriteTxnMarkersResponse?) -> [TopicPartition: KafkaError] {
        var results = partitions.mapped { _ in .networkException }
        for written in response?.markers ?? []
        where written.producerID == marker.producerID.rawValue {
            for topic in written.topics {
                for result in topic.partitions {
                    let partition = TopicPartition(
                        topic: topic.name, partition: result.partitionIndex)
                    guard results[partition] != nil else { continue }
                    results[partition] = KafkaError(code: result.errorCode)
                }
            }
        }
        return results
    }
}
