import Foundation
import KafkaConfig
import KafkaProtocol
import KafkaRecords
import KafkaWire
import TestSupport
import Testing

@testable import MartletServer

/// A node with a remote store that starts and stops repeatedly in one process.
@Suite struct TieredServerTests {
    private let root = RunningServer.freshDirectory()

    private func start() throws -> RunningServer {
        let values = [
            "listeners": "PLAINTEXT://127.0.0.1:0", "log.dirs": root.path + "/data",
            "num.network.threads": "1", "num.io.threads": "2",
            "martlet.remote.storage": root.path + "/store",
            "remote.log.manager.task.interval.ms": "10", "log.retention.check.interval.ms": "10",
            "log.initial.task.delay.ms": "0",
        ]
        let config = try BrokerConfig(
            file: nil, environment: [:],
            overrides: values.map { .init(key: $0.key, value: $0.value) })
        let configuration = try ServerConfiguration(config, workingDirectory: root.path)
        return try RunningServer(directory: root) { $0 = configuration }
    }

    private func createTopic(_ client: ClientSocket) throws {
        let topic = CreateTopicsRequest.CreatableTopic(
            name: "words", numPartitions: 1, replicationFactor: 1,
            configs: [
                .init(name: "remote.storage.enable", value: "true"),
                .init(name: "internal.segment.bytes", value: "16384"),
                .init(name: "local.retention.bytes", value: "1"),
                .init(name: "retention.ms", value: "-1"),
            ])
        let response = try client.call(
            CreateTopicsRequest(topics: [topic], timeoutMs: 60_000), version: 7)
        try #require(response.topics.map(\.errorCode) == [0])
    }

    /// Appends a batch that fills a segment, and returns its offset.
    private func append(_ client: ClientSocket) throws -> Int64 {
        var builder = RecordBatchBuilder(.init())
        builder.append(timestamp: 1, key: nil, value: [UInt8](repeating: 7, count: 10_000))
        let records = try builder.finish()
        let request = ProduceRequest(
            acks: -1, timeoutMs: 60_000,
            topicData: [
                .init(name: "words", partitionData: [.init(index: 0, records: .bytes(records))])
            ])
        var offset: Int64 = -1
        try blockUntil("the batch is appended") {
            let response = try client.call(request, version: 9).responses[0].partitionResponses[0]
            offset = response.baseOffset
            return response.errorCode == 0
        }
        return offset
    }

    private func localStart(_ client: ClientSocket) throws -> Int64 {
        let request = ListOffsetsRequest(
            replicaID: -1,
            topics: [.init(name: "words", partitions: [.init(partitionIndex: 0, timestamp: -4)])])
        return try client.call(request, version: 8).topics[0].partitions[0].offset
    }

    /// Returns whether a fetch of offset 0 returns a batch.
    private func readsFirstBatch(_ client: ClientSocket) throws -> Bool {
        let request = FetchRequest(
            maxWaitMs: 100, minBytes: 1, maxBytes: 100_000,
            topics: [
                .init(
                    topic: "words",
                    partitions: [.init(partition: 0, fetchOffset: 0, partitionMaxBytes: 100_000)])
            ])
        try client.write(ClientSocket.frame(request, version: 12, correlation: 1))
        return try client.read()?.count ?? 0 > 10_000
    }

    /// The files of the store and of the cache that this process has open.
    private func openFiles() throws -> [String] {
        let files = FileManager.default
        return try files.contentsOfDirectory(atPath: "/proc/self/fd")
            .compactMap { try? files.destinationOfSymbolicLink(atPath: "/proc/self/fd/\($0)") }
            .filter { $0.contains(root.lastPathComponent) }
            .filter { $0.contains("/store/") || $0.contains("/remote-log-index-cache/") }
    }

    @Test func continuesAfterEachRestartAndReleasesItsFiles() throws {
        // Releasing a server removes its directory.
        var servers: [RunningServer] = []
        defer { withExtendedLifetime(servers) {} }
        for round in 0..<3 {
            let running = try start()
            servers.append(running)
            let client = try running.connect()
            if round == 0 { try createTopic(client) }
            _ = try append(client)
            let last = try append(client)
            try blockUntil("the closed segments are remote") { try localStart(client) >= last }
            try blockUntil("a remote batch is read") { try readsFirstBatch(client) }
            // The upload that this causes may be in flight at shutdown.
            _ = try append(client)
            try running.stop()
            try blockUntil("the files are closed") { try openFiles().isEmpty }
        }
    }
}
