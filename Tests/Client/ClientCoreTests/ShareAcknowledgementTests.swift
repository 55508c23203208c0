import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// Tests the acknowledgements and locks of a share consumer, in virtual time.
@Suite struct ShareAcknowledgementTests {
    private let group = ScriptedShareGroup { $0.prefetches = false }

    init() { group.available[0] = 0..<100 }

    @Test func joinsNeighboringAcknowledgementsOfOneType() throws {
        let records = try group.read(5)
        for (index, outcome) in [(4, DeliveryOutcome.reject), (1, .accept), (0, .accept)] {
            group.enqueue(records[index], outcome)
        }
        group.enqueue(records[2], .release)
        #expect(try group.flush() == nil)
        #expect(group.acknowledgements == ["0-1:1", "2-2:2", "4-4:3"])
        #expect(group.exchanges.map(\.epoch) == [0, 1])
    }

    @Test func deliversOnlyAcquiredRecordsAndAcknowledgesGaps() throws {
        let log =
            try Batches.batch(["a", "b", "c"], at: 0, compression: .lz4)
            + Batches.marker(commit: true, of: 7, at: 3) + Batches.batch(["d", "e", "f"], at: 6)
        group.nextData = ScriptedShareGroup.data(log, [1...6, 8...1 << 60])
        #expect(try group.read(10).offsets == [1, 2, 6, 8])
        #expect(try group.flush() == nil)
        #expect(group.acknowledgements == ["3-5:0", "9-\(1 << 60):0"])
    }

    @Test func releasesTheRecordsOfACorruptBatch() throws {
        var corrupt = try Batches.batch(["b", "c"], at: 1)
        corrupt[corrupt.count - 2] ^= 1
        group.nextData = ScriptedShareGroup.data(try Batches.batch(["a"], at: 0) + corrupt, [0...2])
        #expect(try group.read(10).offsets == [0])
        let error = #expect(throws: ClientError.self) { try group.read() }
        #expect(error?.description.hasPrefix("corrupt records") == true)
        #expect(try group.flush() == nil)
        #expect(group.acknowledgements == ["1-2:2"])
    }

    @Test(arguments: [[0...5, 5...6], [-1...2], [3...Int64.max]])
    func rejectsInvalidAcquiredRanges(_ ranges: [ClosedRange<Int64>]) throws {
        group.nextData = ScriptedShareGroup.data(try Batches.batch(["a"], at: 0), ranges)
        let error = #expect(throws: ClientError.self) { try group.read() }
        #expect(error?.description.hasPrefix("malformed response") == true)
        #expect(group.acknowledgements == [])
    }

    @Test func failuresReachTheCaller() throws {
        let records = try group.read(2)
        group.acknowledgementError = { _ in .invalidRecordState }
        #expect(try group.acknowledge(records[0])?.kafkaError == .invalidRecordState)
        #expect(try group.flush() == nil)
        group.enqueue(records[1])
        #expect(try group.flush()?.kafkaError == .invalidRecordState)
        #expect(try group.flush() == nil)
        var failed: [Offset] = []
        for case .acknowledged(let result) in group.driver.outputs where result.error != nil {
            failed += result.records.map(\.offset)
        }
        #expect(failed == [Offset(0), Offset(1)])
    }

    @Test func anExpiredLockDoesNotFailLaterOnes() throws {
        let records = try group.read() + group.read()
        group.acknowledgementError = { $0[0].hasPrefix("0-") ? .invalidRecordState : nil }
        group.enqueue(records[0])
        #expect(try group.acknowledge(records[1]) == nil)
        #expect(try group.flush()?.kafkaError == .invalidRecordState)
        #expect(group.acknowledgements == ["0-1:1", "0-0:1", "1-1:1"])
    }

    @Test func doesNotSendAcknowledgementsOfExpiredLocks() throws {
        let records = try group.read()
        try group.pause(.seconds(31))
        #expect(try group.acknowledge(records[0])?.kafkaError == .invalidRecordState)
        #expect(group.acknowledgements == [])
    }

    @Test func anOldDeliveryCannotAcknowledgeANewOne() throws {
        let old = try group.read()
        group.available[0] = 0..<1
        let new = try group.read()
        #expect(try group.acknowledge(old[0], .reject)?.kafkaError == .invalidRecordState)
        #expect(try group.acknowledge(new[0]) == nil)
        #expect(group.acknowledgements == ["0-0:1"])
    }

    @Test func renewsLocksUpToTheProcessingLimit() throws {
        let records = try group.read(2, renews: true)
        try group.pause(.seconds(290))
        #expect(group.exchanges.count(where: \.isRenewal) == 19)
        #expect(try group.acknowledge(records[0]) == nil)
        try group.pause(.seconds(45))
        #expect(try group.acknowledge(records[1])?.kafkaError == .invalidRecordState)
    }

    @Test func renewalsNeverShareARequest() throws {
        let records = try group.read(2)
        group.acknowledgementError = { $0[0].hasSuffix(":4") ? .invalidRecordState : nil }
        group.enqueue(records[0], .renew)
        group.enqueue(records[0], .renew)
        #expect(try group.acknowledge(records[1]) == nil)
        #expect(group.exchanges.map(\.acknowledgements) == [[], ["0-0:4"], ["1-1:1"]])
        #expect(try group.acknowledge(records[0]) == nil)
    }

    @Test func reportsThatAnOldBrokerCannotRenew() throws {
        group.cluster.limits = [.shareFetch: 1, .shareAcknowledge: 1]
        let records = try group.read()
        #expect(try group.acknowledge(records[0], .renew)?.kafkaError == .unsupportedVersion)
        #expect(try group.acknowledge(records[0]) == nil)
    }

    @Test func aLostConnectionEndsTheSessionAndItsLocks() throws {
        group.nextData = ScriptedShareGroup.data(
            try Batches.batch(["a", "b", "c"], at: 7), [7...9])
        let records = try group.read(2)
        group.enqueue(records[0])
        group.driver.drop(0)
        #expect(try group.flush()?.isRetriable == true)
        #expect(try group.acknowledge(records[1])?.kafkaError == .invalidRecordState)
        // The buffered record at offset 9 is not delivered.
        #expect(try group.read().offsets == [0])
        #expect(group.exchanges.map(\.epoch) == [0, 0])
    }

    @Test func closingSendsAcknowledgementsAndReleasesTheRest() throws {
        group.nextData = ScriptedShareGroup.data(
            try Batches.batch(["a", "b", "c"], at: 0), [0...2])
        group.enqueue(try group.read(2)[0])
        #expect(try group.close() == nil)
        #expect(group.acknowledgements == ["0-0:1", "1-2:2"])
        #expect(group.exchanges.map(\.epoch) == [0, 1, -1])
        #expect(group.heartbeats.last?.memberEpoch == -1)
        #expect(try group.read().isEmpty)
    }

    @Test func closesWhileTheClusterIsUnreachable() throws {
        group.enqueue(try group.read()[0])
        group.driver.unreachable = [0, 1]
        group.driver.drop(0)
        #expect(try group.close()?.isRetriable == true)
    }
}
