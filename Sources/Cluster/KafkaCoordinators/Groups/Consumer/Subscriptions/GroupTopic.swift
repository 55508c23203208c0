import KafkaWire

/// The topic metadata that a group depends on.
struct GroupTopic: Equatable, Sendable {
    var name: String
    var id: KafkaUUID
    var partitionCount: Int32
    /// The racks of each partition's replicas, where brokers have racks; may be shorter than the
    /// number of partitions.
    var racks: [[String]] = []
}
