import KafkaProtocol
import KafkaRecords
import KafkaWire
import Testing

@testable import KafkaCoordinators

/// The group "g" and the topic "t", which is linked in its second generation.
@Suite struct CopiedOffsetsTests {
    private let harness = GroupHarness(["t": 2])

    init() { harness.metadata.generations = ["t": 2] }

    /// The offset and the origin of each partition.
    private var stored: [[Int64]] {
        var found: [CopiedOffset] = []
        harness.step { found = $0.offsets(in: ["t"]) }
        return found.map { [$0.offset, Int64($0.origin)] }
    }

    @discardableResult
    private func copy(_ offset: Int64, partition: Int32 = 0, origin: Int32 = 2) -> CopyObstacle? {
        let name = TopicPartition(topic: "t", partition: partition)
        let copy = CopiedOffset(group: "g", partition: name, offset: offset, origin: origin)
        var obstacle: CopyObstacle?
        harness.step { obstacle = $0.copy([copy], harness.now)[0] }
        return obstacle
    }

    private func commit(_ offset: Int64, retentionMs: Int64 = -1) {
        var request = OffsetCommitRequest(groupID: "g", retentionTimeMs: retentionMs)
        request.topics = [.init(name: "t", partitions: [.init(committedOffset: offset)])]
        _ = harness.send { $0.commitOffsets(request, version: 4, $1, harness.now) }
    }

    private func renew() { harness.step { $0.renewOffsets(in: ["t"], before: .max, harness.now) } }

    @Test(arguments: [Int64(-1), 60_000])
    func aClientsCommitIsNeverReplaced(retentionMs: Int64) throws {
        copy(10)
        copy(20, partition: 1)
        commit(90, retentionMs: retentionMs)
        try harness.reload()
        renew()
        try harness.reload()
        #expect(copy(95) == .committedHere && copy(-1) == .committedHere)
        #expect(stored == [[90, -2], [20, 2]])
    }

    @Test(arguments: [true, false])
    func anOpenTransactionIsNotOverridden(isCommit: Bool) throws {
        copy(10)
        var request = TxnOffsetCommitRequest(groupID: "g", producerID: 7, producerEpoch: 0)
        request.topics = [.init(name: "t", partitions: [.init(committedOffset: 90)])]
        _ = harness.send { $0.commitOffsets(request, version: 3, $1, harness.now) }
        #expect(copy(20) == .transaction && copy(-1) == .transaction)
        renew()
        let marker = TransactionMarker(isCommit: isCommit, coordinatorEpoch: 1)
        harness.step {
            $0.write(CoordinatorMarker(producerID: ProducerID(7), producerEpoch: 0, marker: marker))
        }
        try harness.reload()
        copy(20)
        #expect(stored == [isCommit ? [90, -2] : [20, 2]])
    }

    @Test(arguments: [nil, Int32(1)])
    func anEarlierOffsetIsOverwrittenButNotDeleted(generation: Int32?) {
        harness.metadata.generations["t"] = generation
        commit(90)
        harness.metadata.generations["t"] = 2
        #expect(copy(-1) == nil && stored == [[90, -Int64(generation ?? 0)]])
        #expect(copy(10) == nil && stored == [[10, 2]])
        #expect(copy(-1) == nil && stored.isEmpty && harness.machineGroup == nil)
    }

    @Test(arguments: [true, false])
    func aGroupThatHasMovedKeepsAnOffsetThatTheSourceLoses(hasMember: Bool) {
        copy(20, partition: 1)
        var consumer = StubConsumer("a")
        if hasMember { consumer.beat(harness) } else { commit(90) }
        if hasMember { #expect(copy(30, partition: 1) == .members) }
        #expect(copy(-1, partition: 1) == nil && stored.last == [20, -2])
    }

    @Test func aPromotedTopicTakesNoCopy() {
        harness.metadata.generations = [:]
        commit(90)
        #expect(copy(10) != nil && stored == [[90, 0]])
    }

    /// The bytes of a stored value, which every later version must load.
    @Test func theOriginIsATaggedField() throws {
        let value = OffsetCommitValue(offset: 90, commitTimestamp: 1, linkOrigin: -2)
        let bytes: [UInt8] = [
            0, 0, 0, 0, 0, 0, 0, 90, 255, 255, 255, 255, 1, 0, 0, 0, 0, 0, 0, 0, 1,
            1, 0x90, 0x4E, 4, 255, 255, 255, 254,
        ]
        #expect(try value.encoded(version: 4) == bytes)
        #expect(try OffsetCommitValue(decoding: bytes, version: 4) == value)
    }
}
