import KafkaWire
import RemoteLog
import Testing

/// Tests the stored form of deletion reports, and how they are merged.
@Suite struct DeletionReportTests {
    /// An object of format version 1, which every later release must read.
    private let sample = Array(
        """
        {"version":1,"logs":[{"partition":0,"leaderEpoch":3,"start":5,"end":20,"isFinal":true}],\
        "coordinators":[{"topic":"__consumer_offsets","partition":7,"leaderEpoch":2,\
        "positions":[{"group":"g","partition":0,"offset":9,"metadata":"m"}]}],\
        "coordinatorCount":50,"crc32c":184209070}
        """.utf8)

    @Test func readsAndWritesTheSample() throws {
        let report = try DeletionReport(decoding: sample, key: "k")
        #expect(report.logs[0]?.offsets == Offset(5)..<Offset(20))
        let coordinator = report.coordinators[.init(topic: "__consumer_offsets", partition: 7)]
        #expect(
            coordinator?.positions == [
                .init(group: "g", partition: 0, offset: Offset(9), metadata: "m")
            ])
        #expect(try report.encoded(limit: sample.count) == sample)
        #expect(throws: StoreError.self) { try report.encoded(limit: sample.count - 1) }
    }

    @Test func keepsPendingOffsetsAndTheLatestTime() throws {
        var later = DeletionReport()
        later.deletedMs = 7
        later.coordinators[.init(topic: "__consumer_offsets", partition: 7)] = .init(
            leaderEpoch: 2, positions: [],
            pending: [.init(group: "g", partition: 0, offset: Offset(15), metadata: "")])
        #expect(try DeletionReport(decoding: later.encoded(), key: "k") == later)
        later.merge(try DeletionReport(decoding: sample, key: "k"))
        #expect(later.deletedMs == 7)
    }

    @Test func partsMergeIntoTheWholeAndEndWithTheLogs() throws {
        var report = try DeletionReport(decoding: sample, key: "k")
        #expect(report.parts() == [report])
        let position = DeletionReport.Position(
            group: "g", partition: 0, offset: .zero, metadata: "")
        report.coordinators[.init(topic: "z", partition: 0)] = .init(
            leaderEpoch: 0, positions: [position])
        let parts = report.parts(maxBytes: 1)
        #expect(parts.count > 1 && parts.dropLast().allSatisfy(\.logs.isEmpty))
        #expect(parts.reduce(into: DeletionReport()) { $0.merge($1) } == report)
    }

    @Test(arguments: [2, 3, 4] as [Int32])
    func laterReportCountsUnlessItsLeaderIsEarlier(epoch: Int32) throws {
        var report = try DeletionReport(decoding: sample, key: "k")
        var later = DeletionReport()
        later.logs[0] = .init(leaderEpoch: epoch, offsets: Offset(5)..<Offset(21), isFinal: false)
        report.merge(later)
        #expect(report.logs[0]?.offsets.upperBound == Offset(epoch < 3 ? 20 : 21))
    }
}
