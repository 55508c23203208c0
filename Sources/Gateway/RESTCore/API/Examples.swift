import KafkaSecurity
import KafkaText

/// The data for the routes' examples, built by the same code as real responses.
enum Example {
    static let resources = Resources(
        base: "http://localhost:8082", cluster: "5L6g3nShT-eMCtK--X86sw")
    static let member = ConsumerMember("reader-1-7f3c", instanceID: nil, clientID: "reader-1")
    static let lag = GroupLag("birds", 0, currentOffset: 40, endOffset: 42, member: member)
    static let config = ConfigItem(
        "retention.ms", "86400000", source: 1,
        synonyms: [
            .init("retention.ms", "86400000", source: 1),
            .init("log.retention.ms", "604800000", source: 5),
        ])
    static let rule = ACLFields(
        .topic, "birds", pattern: .literal, principal: "User:alice", host: "*", operation: .read,
        permission: .allow)
    static let topic = resources.topic(
        "birds", isInternal: false, replicationFactor: 1, partitionsCount: 3)
    static let partition = resources.partition(0, of: "birds", leader: 1)
    static let replica = resources.replica(
        of: 0, "birds", broker: 1, isLeader: true, isInSync: true)
    static let reassignment = resources.reassignment(of: 0, "birds", adding: [2], removing: [1])
    static let broker = resources.broker(1, host: "localhost", port: 9092, rack: nil)
    static let group = resources.group(
        "readers", isSimple: false, assignor: "range", state: "Stable", type: "Classic",
        isMixed: false, coordinator: 1)
}
