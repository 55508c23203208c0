import KafkaProtocol
import KafkaRecords
import KafkaWire
import Testing

@testable import KafkaCoordinators

/// Tests the expiration of committed offsets in groups of any size.
@Suite struct OffsetExpiryTests {
    /// Each argument is a number of offsets and the number of tombstones in each batch. The group's
    /// own tombstone is last.
    @Test(
        arguments: [(4999, [5000]), (5000, [5000, 1]), (10_000, [5000, 5000, 1])]
            as [(Int32, [Int])])
    func limitsTombstonesPerBatch(_ count: Int32, _ expected: [Int]) throws {
        #expect(GroupMachine.batchRecords == 5000)
        let harness = GroupHarness(["t": count])
        let request = OffsetCommitRequest(
            groupID: "g", generationIDOrMemberEpoch: -1,
            topics: [
                .init(
                    name: "t",
                    partitions: (0..<count).map { .init(partitionIndex: $0, committedOffset: 1) })
            ])
        let response: OffsetCommitResponse? = harness.run {
            $0.commitOffsets(request, version: 9, $1, harness.now)
        }
        #expect(response?.topics.first?.partitions.allSatisfy { $0.errorCode == 0 } == true)
        let start = harness.log.endOffset
        harness.settings.offsetsRetentionMs = 1000
        harness.advance(harness.settings.offsetsRetentionCheckIntervalMs)
        #expect(try batches(of: harness.log, from: start) == expected)
        try harness.reload()
        #expect(harness.machineGroup == nil)
        #expect(harness.log.endOffset == start + Int64(count) + 1)
    }

    /// The coordinator misses the deletion, as one does that is loading or fails over.
    @Test(arguments: [8, 10] as [Int16]) func hidesOffsetsOfAnEarlierTopic(_ version: Int16) {
        let harness = GroupHarness(["t": 1])
        func commit(_ offset: Int64) {
            let request = OffsetCommitRequest(
                groupID: "g", generationIDOrMemberEpoch: -1,
                topics: [.init(name: "t", partitions: [.init(committedOffset: offset)])])
            _ = harness.send { $0.commitOffsets(request, version: 9, $1, harness.now) }
        }
        func fetched(named: Bool) -> [Int64]? {
            var group = OffsetFetchRequest.OffsetFetchRequestGroup(groupID: "g", topics: nil)
            if named {
                let id = version >= 10 ? harness.metadata.topicID(of: "t") : nil
                group.topics = [.init(name: "t", topicID: id ?? .zero, partitionIndexes: [0])]
            }
            let response: OffsetFetchResponse? = harness.run {
                $0.fetchOffsets(group, requireStable: false, version: version, $1)
            }
            return response?.groups[0].topics.flatMap(\.partitions).map(\.committedOffset)
        }
        commit(50)
        #expect(fetched(named: true) == [50] && fetched(named: false) == [50])
        harness.metadata.set("t", 1, id: KafkaUUID(high: 2, low: 2))
        #expect(fetched(named: true) == [-1] && fetched(named: false) == [])
        commit(3)
        #expect(fetched(named: true) == [3] && fetched(named: false) == [3])
    }

    /// Returns the record count of each batch from `start` onward.
    private func batches(of log: MemoryCoordinatorLog, from start: Offset) throws -> [Int] {
        let bytes = log.batches
        var counts: [Int] = []
        var batches = BatchIterator(bytes.span.bytes)
        while let batch = try batches.next() {
            if batch.header.baseOffset >= start { counts.append(Int(batch.header.recordCount)) }
        }
        return counts
    }
}
