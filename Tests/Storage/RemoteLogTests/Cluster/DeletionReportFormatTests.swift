import KafkaWire
import RemoteLog
import Testing

/// Tests the stored form of a deletion report that names a metadata offset.
@Suite struct DeletionReportFormatTests {
    /// A report of format version 1, which every later release must read.
    private let sample = Array(
        """
        {"version":1,"logs":[{"partition":0,"leaderEpoch":2,"start":0,"end":5,"isFinal":true}],\
        "coordinators":[],"coordinatorCount":50,"deletedMs":1000,"metadataOffset":77,\
        "crc32c":13714461}
        """.utf8)

    @Test func readsAndWritesTheSample() throws {
        let report = try DeletionReport(decoding: sample, key: "k")
        #expect(report.metadataOffset == Offset(77) && report.logs[0]?.isFinal == true)
        #expect(try report.encoded() == sample)
    }
}
