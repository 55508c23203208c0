import RemoteLog
import Testing

/// Tests the stored form of the grace period with which a deletion was requested.
@Suite struct GracePeriodFormatTests {
    /// A backup of format version 1, which every later release must read.
    private let sample = Array(
        """
        {"version":1,"clusterId":"c","metadataOffset":7,"nextProducerId":0,"brokers":[],\
        "topics":[{"name":"t","id":"AAAAAAAAAAEAAAAAAAAAAg","configs":{},\
        "partitions":[{"replicas":[1],"leaderEpoch":0}],"graceMs":60000}],\
        "records":[],"omitted":[],"crc32c":3435212840}
        """.utf8)

    @Test func readsAndWritesTheSample() throws {
        let backup = try ClusterBackup(decoding: sample, key: "k")
        #expect(backup.topics.map(\.graceMs) == [60_000])
        #expect(try backup.encoded() == sample)
    }
}
