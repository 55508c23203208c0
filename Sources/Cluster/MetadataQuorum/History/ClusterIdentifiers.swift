import KafkaProtocol
import KafkaWire

/// The parts of the metadata that show whether a snapshot belongs to the same history. Kafka's
/// format has no id for a history, and newly formatted voters keep the cluster id.
struct ClusterIdentifiers {
    private var topics: Set<KafkaUUID> = []
    private var brokers: [Int32: RegisterBrokerRecord] = [:]
    private var controllers: [Int32: KafkaUUID] = [:]
    private var partitionCount: Int64 = 0
    private var nextProducerID: Int64 = 0

    /// Adds records in log order. Deleted topics are kept, because their ids are never reused.
    mutating func apply(_ records: [MetadataRecord]) {
        for record in records {
            switch record {
            case .topicRecord(let topic): topics.insert(topic.topicID)
            case .partitionRecord: partitionCount += 1
            case .registerBrokerRecord(let broker): brokers[broker.brokerID] = broker
            case .registerControllerRecord(let controller):
                controllers[controller.controllerID] = controller.incarnationID
            case .producerIDsRecord(let block): nextProducerID = block.nextProducerID
            default: break
            }
        }
    }

    private var directories: [KafkaUUID] { brokers.values.flatMap(\.logDirs) }
    private var randomIDs: Set<KafkaUUID> { topics.union(directories).union(controllers.values) }

    /// Returns why `later` cannot follow this state, which ends at offset `end`, or `nil` if it
    /// can.
    func contradiction(in later: ClusterIdentifiers, after end: Offset) -> String? {
        guard !topics.isEmpty else { return nil }
        if later.nextProducerID < nextProducerID {
            return "lacks the producer ids from \(later.nextProducerID) to \(nextProducerID)"
        }
        // A broker epoch is an offset. The registration follows it after at most one change for
        // each partition.
        for (id, broker) in later.brokers.sorted(by: { $0.key < $1.key })
        where broker.brokerEpoch < end.rawValue - partitionCount
            && broker.incarnationID != brokers[id]?.incarnationID
        {
            return "has a different registration of broker \(id) at offset \(broker.brokerEpoch)"
        }
        guard !directories.isEmpty, randomIDs.isDisjoint(with: later.randomIDs) else { return nil }
        return "has none of the known topics, log directories and controller registrations"
    }
}
