import BlockingAdmin
import KafkaText
import MartletClient

/// Reads the statuses of a `connect-mirror-maker` flow from its status topic, because its workers
/// advertise no REST API. Apache Kafka's MirrorMaker uses the same names and format.
struct MirrorStatusQuery: Sendable {
    private static let groupSuffix = "-mm2"
    /// How long reading the topic may take.
    private static let timeout = Duration.seconds(30)

    private let group: String
    private let topic: String

    /// Returns nil unless the cluster has the status topic that MirrorMaker uses with this group.
    init?(group: String, _ sample: ClusterSnapshot.Sample) {
        self.group = group
        topic = "mm2-status.\(group.dropLast(Self.groupSuffix.count)).internal"
        guard group.hasSuffix(Self.groupSuffix),
            sample.partitions[TopicPartition(topic: topic, partition: 0)] != nil
        else { return nil }
    }

    /// Returns the flow's connectors and tasks, or nil if no process runs the flow, so that the
    /// statuses are out of date.
    func runs(_ admin: Admin) async throws -> [ConnectRun]? {
        guard let found = try await admin.describeGroups(exactIDs: [group])[group]?.get(),
            !found.members.isEmpty
        else { return nil }
        let consumer = try Consumer(ConsumerSettings(network: admin.network))
        let statuses: [String: [UInt8]]
        do { statuses = try await read(consumer) } catch {
            await consumer.close()
            throw error
        }
        await consumer.close()
        return statuses.sorted { $0.key < $1.key }.compactMap(Self.run)
    }

    /// Returns the last value of each key that has not been deleted.
    private func read(_ consumer: Consumer) async throws -> [String: [UInt8]] {
        let partitions = try await consumer.partitions(of: topic)
        let starts = try await consumer.beginningOffsets(partitions)
        var ends = try await consumer.endOffsets(partitions).filter { starts[$0.key] != $0.value }
        try consumer.assign(Array(ends.keys))
        try consumer.seekToBeginning(Array(ends.keys))
        var values: [String: [UInt8]] = [:]
        let deadline = ContinuousClock.now + Self.timeout
        while !ends.isEmpty {
            guard .now < deadline else {
                throw ClientError.broker(.requestTimedOut, message: "cannot read all of \(topic)")
            }
            guard let batch = try await consumer.poll(timeout: .seconds(1)) else { continue }
            for record in batch.records {
                values[String(decoding: record.key ?? [], as: UTF8.self)] = record.value
            }
            if let end = ends[batch.partition], end <= batch.nextOffset {
                ends[batch.partition] = nil
            }
        }
        return values
    }

    /// Parses the status of a connector or task. Returns nil for any other record.
    static func run(key: String, value: [UInt8]) -> ConnectRun? {
        let match = key.wholeMatch(of: /status-connector-(.+)|status-task-(.+)-([0-9]+)/)
        guard let match, let connector = match.1 ?? match.2,
            let status = try? JSONValue(parsing: value)
        else { return nil }
        return ConnectRun(
            status, of: String(connector), task: match.3.flatMap { Int($0) }, at: "")
    }
}
