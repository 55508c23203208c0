import KafkaText
import KafkaWire
import RemoteLog
import Testing

/// Tests the stored form of recovery points.
@Suite struct RecoveryPointFormatTests {
    /// An object of format version 1, which every later release must read.
    private let sample = Array(
        """
        {"version":1,"clusterId":"c","metadataOffset":42,"nextProducerId":1000,"brokers":[1],\
        "topics":[{"name":"t","id":"AAAAAAAAAAEAAAAAAAAAAg","configs":{},\
        "partitions":[{"replicas":[1],"leaderEpoch":3},{"replicas":[1],"leaderEpoch":3}]}],\
        "records":[],"omitted":[],"ends":[{"id":"AAAAAAAAAAEAAAAAAAAAAg","partitions":[[5,20,\
        3],[0,7,2,0,3,11,1,4]]}],"crc32c":3494515624}
        """.utf8)

    @Test func readsAndWritesTheSample() throws {
        let point = try RecoveryPoint(decoding: sample, key: "k")
        let id = try #require(point.metadata.topics.first?.id)
        let writer = WriterID(generation: 0, epoch: LeaderEpoch(3), brokerEpoch: 11, session: 1)
        let expected: [RecoveryPoint.Partition?] = [
            .init(offsets: Offset(5)..<Offset(20), lastEpoch: LeaderEpoch(3)),
            .init(
                offsets: Offset(0)..<Offset(7), lastEpoch: LeaderEpoch(2),
                pinned: CatalogVersion(writer: writer, sequence: 4)), nil,
        ]
        #expect((0..<3).map { point[BucketLayout(topicID: id, partition: $0)] } == expected)
        #expect(try point.encoded() == sample)
    }

    /// The plan of a restore from a point, which every later release must read.
    @Test func readsTheSampleOfAPlan() throws {
        let text = """
            {"version":1,"clusterId":"c","metadataOffset":0,"nextProducerId":1000,"brokers":[1,\
            2],"topics":[{"name":"t","id":"AAAAAAAAAAcAAAAAAAAABw",\
            "configs":{"retention.ms":"-1"},"partitions":[{"replicas":[2,1],"leaderEpoch":1003,\
            "source":{"generation":0,"epoch":3,"brokerEpoch":9,"session":1,"sequence":2,\
            "startOffset":0,"endOffset":7,"maxTimestamp":5,"positionLimit":4,\
            "appended":[["AQ==","Ag=="]]}}]}],"records":[],"omitted":["x"],\
            "restore":{"choices":["--until consistent"],"warnings":["y"],"recoveryPointMs":17},\
            "crc32c":2888954908}
            """
        let plan = try ClusterBackup(decoding: Array(text.utf8), key: "k")
        #expect(plan.choices == ["--until consistent"])
        #expect(plan.warnings == ["y"])
        #expect(plan.recoveryPointMs == 17)
        let source = try #require(plan.topics.first?.partitions.first?.source)
        #expect(source.positionLimit == Offset(4))
        #expect(source.appended == [ClusterBackup.AppendedRecord(key: [1], value: [2])])
        let again = try ClusterBackup(decoding: try plan.encoded(), key: "k")
        #expect(again == plan)
    }

    @Test func readsTheSampleOfAKey() throws {
        let owner = "0000000001.XIwQM8-RQeyG4N6y_aaGDg"
        let key = "martlet/cluster/points/\(owner)/00000000000000000042.000000000003.1000"
        let point = try #require(ClusterObjects([ListedObject(key: key, size: 0)]).points.first)
        #expect([point.offset, point.sequence, point.takenMs] == [42, 3, 1000])
        #expect(point.key == key)
        let objects = ClusterObjects(
            [".pins", ".other"].map { ListedObject(key: key + $0, size: 0) })
        #expect(objects.points.isEmpty && objects.pointPins.map(\.key) == [key + ".pins"])
    }

    @Test func sizeIsLimited() throws {
        let point = try RecoveryPoint(decoding: sample, key: "k", limit: sample.count)
        #expect(try point.encoded(limit: sample.count).count == sample.count)
        #expect(throws: StoreError.self) { try point.encoded(limit: sample.count - 1) }
        #expect(throws: StoreError.self) {
            try RecoveryPoint(decoding: sample, key: "k", limit: sample.count - 1)
        }
    }

    @Test(arguments: [
        "{}", "[0,1]", "[2,1,0]", "[-1,1,0]", "[0,1,0,null]", "[0,1,2147483648]",
        "[0,1,0,0,0,0,0,-1]",
    ])
    func rejectsMalformedPartitions(text: String) throws {
        #expect(RecoveryPoint.Partition(try JSONValue(parsing: text)) == nil)
    }

    @Test func orderIgnoresClocks() {
        let owner = OwnerToken(generation: 0, id: .zero)
        let entries = [(0, 0, 900), (5, 1, 800), (5, 2, 700), (10, 2, 600)].map {
            ClusterObjects.Point(owner: owner, offset: $0, sequence: $1, takenMs: $2)
        }
        let objects = ClusterObjects(entries.reversed().map { ListedObject(key: $0.key, size: 0) })
        #expect(objects.pointOrigins == [entries[0]] && objects.points == Array(entries[1...]))
    }
}
