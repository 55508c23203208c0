import KafkaWire
import Testing

@testable import LogStorage

@Suite struct DirectoryPropertiesTests {
    private func parse(_ text: String) throws -> MetaProperties {
        try MetaProperties(parsing: Array(text.utf8), path: "/d/meta.properties")
    }

    @Test func readsPropertiesWrittenByKafka() throws {
        let found = try parse(
            """
            #
            #Mon Nov 23 23:28:25 UTC 2026
            node.id=1
            directory.id=M-fRREWmThW3nbZqtNz6hg
            version=1
            cluster.id=PeerKafkaCluster000000

            """)
        let id = try #require(KafkaUUID("M-fRREWmThW3nbZqtNz6hg"))
        let expected = MetaProperties(
            clusterID: "PeerKafkaCluster000000", nodeID: BrokerID(1), directoryID: id)
        #expect(found == expected)
        #expect(try MetaProperties(parsing: found.encoded(), path: "") == found)
    }

    @Test func versionZeroUsesBrokerIDKey() throws {
        let found = try parse("broker.id=3\n")
        #expect(found.version == .v0 && found.nodeID == BrokerID(3) && found.clusterID == nil)
        #expect(try MetaProperties(parsing: found.encoded(), path: "") == found)
        #expect(try parse("").nodeID == nil)
    }

    @Test(arguments: [
        "version=2\nnode.id=1\ncluster.id=c", "version=one", "version=1\ncluster.id=c",
        "version=1\nnode.id=1", "version=1\nnode.id=x\ncluster.id=c",
        "version=1\nnode.id=1\ncluster.id=c\ndirectory.id=short",
    ])
    func reportsCorruptPropertiesWithPath(text: String) {
        let error = #expect(throws: LogDirectoryError.self) { try parse(text) }
        #expect(error?.description.hasPrefix("/d/meta.properties is corrupt: ") == true)
    }
}
