import Foundation
import KafkaWire
import LogStorage
import NodeStatus
import RecordDigests
import Testing

@testable import ReplicaComparison

/// Tests the messages and the file of comparisons.
@Suite struct ComparisonFormatTests {
    @Test func readsAndWritesTheStoredSample() throws {
        let sample = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "Golden/martlet-scrub-findings")
        let bytes = [UInt8](try Data(contentsOf: sample))
        let findings = try #require(ComparisonFindings(parsing: bytes))
        #expect(findings.bytes == bytes && findings.pass?.topic == "orders")
        #expect(
            findings.verdicts[orders]?.differences.map(\.text) == [
                "offsets 5-5,10-19 differ between brokers 1, 2 and broker 3"
            ])
    }

    @Test func anUnusableFileStartsAComparisonOfAllTopics() throws {
        let disk = MemoryFileSystem()
        try disk.createDirectory("/d")
        #expect(ComparisonFindings.load(from: "/d", disk).findings.isEmpty)
        try disk.replaceFile("/d/martlet-scrub-findings", with: Array("{".utf8))
        let (findings, fault) = ComparisonFindings.load(from: "/d", disk)
        #expect(findings.pass == .init(topic: nil))
        #expect(fault == "/d/martlet-scrub-findings is malformed")
    }

    /// The size does not depend on that of the log, which is far more than 5 GB here.
    @Test func theLargestQueryAndItsDigestsAreSmall() throws {
        let first = Int64.max - 1000
        let ranges = (first..<first + Int64(DigestQuery.maxRanges)).map {
            Offset($0)..<Offset($0 + 1)
        }
        let query = try #require(
            DigestQuery(form: .finalValues, secret: .max, ranges: ranges, end: Offset(.max)))
        let request = ComparisonRequest(partition: orders, session: .max, step: .digest(query))
        let digests = ranges.map { _ in RangeDigest(count: .max, sum: .max) }
        let reply = ComparisonReply.digests(
            LogDigests(ranges: digests, start: .zero, hasKeylessRecords: true))
        #expect(ComparisonRequest(request.text) == request && ComparisonReply(reply.text) == reply)
        #expect(request.text.utf8.count + reply.text.utf8.count < 12_000)
    }

    @Test func limitsTheSizeOfMessagesAndLists() {
        let text = ComparisonReply.busy.text
        let longest = text + String(repeating: " ", count: ComparisonRequest.maxBytes - text.count)
        #expect(ComparisonReply(longest) == .busy && ComparisonReply(longest + " ") == nil)
        let most = Array(repeating: "1-2", count: ComparisonVerdict.maxEntries).joined(
            separator: ",")
        #expect(OffsetRanges.parse(most)?.count == ComparisonVerdict.maxEntries)
        for invalid in [most + ",1-2", "", "2-1", "1", "-1-2", "0-\(Int64.max)"] {
            #expect(OffsetRanges.parse(invalid) == nil)
        }
    }
}
