import Foundation
import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import NIOCore
import PosixFiles
import TestSupport
import Testing

@testable import MartletServer

/// Tests logs that are truncated while their records are being sent to a client.
@Suite struct CutLogTests {
    /// A change to a log file while a response is being sent from it.
    enum Event: CaseIterable {
        case cut, emptied, removed, replaced

        /// Whether the response is still complete because the open file is unchanged.
        var leavesRecords: Bool { self == .removed || self == .replaced }

        func happen(to path: String) throws {
            switch self {
            case .cut: #expect(truncate(path, 3_000_000) == 0)
            case .emptied: #expect(truncate(path, 0) == 0)
            case .removed: try FileManager.default.removeItem(atPath: path)
            case .replaced:
                try Data(count: 10).write(to: URL(fileURLWithPath: path), options: .atomic)
            }
        }
    }

    private static let batchBytes = 500_000
    private static let batches = 40

    private func fill(_ client: ClientSocket) throws {
        _ = try client.call(
            CreateTopicsRequest(
                topics: [.init(name: "words", numPartitions: 1, replicationFactor: 1)],
                timeoutMs: 1000), version: 7)
        var builder = RecordBatchBuilder(.init())
        builder.append(
            timestamp: 1, key: nil, value: [UInt8](repeating: 7, count: Self.batchBytes))
        let request = ProduceRequest(
            acks: -1, timeoutMs: 30_000,
            topicData: [
                .init(
                    name: "words",
                    partitionData: [.init(index: 0, records: .bytes(try builder.finish()))])
            ])
        for _ in 0..<Self.batches {
            let answer = try client.call(request, version: 9)
            #expect(answer.responses[0].partitionResponses[0].errorCode == 0)
        }
    }

    private static let fetch = FetchRequest(
        maxWaitMs: 0, minBytes: 1, maxBytes: 50_000_000,
        topics: [
            .init(
                topic: "words",
                partitions: [.init(partition: 0, fetchOffset: 0, partitionMaxBytes: 50_000_000)])
        ])

    @Test(arguments: Event.allCases) func slowClientIsServedOrDisconnectedAfterTruncation(
        _ event: Event
    ) throws {
        let running = try RunningServer()
        let other = try running.connect()
        try fill(other)
        let client = try running.connect()
        // The response exceeds the socket buffers, so the rest waits until the client reads.
        try client.write(ClientSocket.frame(Self.fetch, version: 12, correlation: 1))
        #expect(try client.peek() > 0, "the response has started")
        try event.happen(
            to: running.directory.path + "/words-0/00000000000000000000.log")
        let answer = try client.read()
        if event.leavesRecords {
            #expect(answer?.count ?? 0 > Self.batches * Self.batchBytes)
        } else {
            #expect(answer == nil)
            try blockUntil("a logged reason") {
                running.log.lines.contains { $0.contains("the log was truncated") }
            }
        }
        #expect(try other.call(MetadataRequest(topics: nil), version: 12).topics.count == 1)
        try running.stop()
    }

    /// Without `sendfile` the bytes are copied, and a short read must not be sent as a response.
    @Test func sliceIsReadCompletelyOrNotAtAll() throws {
        let files = MemoryFileSystem()
        let file = try files.open("/log", .create)
        try file.write([UInt8](repeating: 7, count: 100).span.bytes, at: 0)
        let slice = FileSlice(file: file, position: 40, count: 60)
        var out = ByteBuffer()
        #expect(slice.isWhole)
        #expect(try slice.append(to: &out) && out.readableBytes == 60)
        var slices = SlicesInFlight()
        slices.began(slice)
        #expect(!slices.isCut)
        try file.truncate(to: 99)
        #expect(slices.isCut && !slice.isWhole)
        #expect(try !slice.append(to: &out))
        slices.ended()
        #expect(slices.isEmpty && !slices.isCut)
    }
}
