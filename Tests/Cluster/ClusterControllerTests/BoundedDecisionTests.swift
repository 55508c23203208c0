import KafkaProtocol
import KafkaSecurity
import KafkaText
import Testing

@testable import ClusterController
@testable import KafkaWire

/// Decisions that use an index or run in steps, so that their cost does not grow with the metadata.
@Suite struct BoundedDecisionTests {
    private func image(acls count: Int) throws -> MetadataImage {
        var image = MetadataImage.empty
        try image.replay(
            (0..<count).map {
                let acl = ACL(.allow, "User:u\($0 % 5)", .write, .topic, "t\($0)")
                return .accessControlEntryRecord(
                    .init(id: KafkaUUID(high: 1, low: UInt64($0)), acl))
            })
        return image
    }

    private func filter(name: String? = nil, host: String? = nil)
        -> DeleteAclsRequest.DeleteAclsFilter
    {
        .init(
            resourceTypeFilter: 2, resourceNameFilter: name, patternTypeFilter: 3,
            principalFilter: nil, hostFilter: host, operation: 1, permissionType: 1)
    }

    private func delete(_ filters: [DeleteAclsRequest.DeleteAclsFilter], in image: MetadataImage)
        -> (decision: Decision<DeleteAclsResponse>, steps: Int)
    {
        var deletion = ACLDeletion(DeleteAclsRequest(filters: filters), in: image)
        var steps = 1
        while true {
            if let decision = deletion.step(in: image) { return (decision, steps) }
            steps += 1
        }
    }

    @Test func deleteAclsExaminesABoundedNumberInEachStep() throws {
        var image = try image(acls: Controller.maxRecordsPerRequest + 1)
        let exact = delete((0..<500).map { filter(name: "t\($0)") }, in: image)
        #expect(exact.steps == 1 && exact.decision.records.count == 500)
        let broad = delete((0..<7).map { filter(host: "10.0.0.\($0)") }, in: image)
        #expect(broad.steps == 4 && broad.decision.records.isEmpty)
        let beyond = delete([filter()], in: image).decision
        #expect(beyond.records.isEmpty)
        #expect(
            beyond.response.filterResults.map(\.errorCode) == [KafkaError.invalidRequest.rawValue])
        try image.replay([exact.decision.records[0]])
        #expect(
            delete([filter()], in: image).decision.records.count == Controller.maxRecordsPerRequest)
    }

    @Test(arguments: [0, 1])
    func deleteAclsLimitsTheMatchesOfOverlappingFilters(excess: Int) throws {
        let filters =
            Array(repeating: filter(), count: ACLDeletion.maxMatches / 100)
            + Array(repeating: filter(name: "t0"), count: excess)
        #expect(
            delete(filters, in: try image(acls: 100)).decision.records.count == 100 - 100 * excess)
    }

    @Test func deleteAclsSkipsThoseThatWereRemovedMeanwhile() throws {
        var image = try image(acls: 3)
        var deletion = ACLDeletion(DeleteAclsRequest(filters: [filter()]), in: image)
        try image.replay(delete([filter(name: "t1")], in: image).decision.records)
        let decision = deletion.step(in: image)
        try image.replay(try #require(decision).records)
        #expect(image.security.acls.count == 0 && image.security.aclIndex.count == 0)
    }

    @Test func tokenIsFoundByItsCodeWithoutVisitingOthers() throws {
        let settings = DelegationTokenSettings(secret: Secret("secret"))
        var image = MetadataImage.empty
        func add(_ numbers: Range<Int>) throws {
            try image.replay(numbers.map { .delegationTokenRecord(.init(tokenID: "id-\($0)")) })
        }
        try add(0..<20)
        image.security.indexTokens(settings)
        try add(10..<40)
        try image.replay([.removeDelegationTokenRecord(.init(tokenID: "id-15"))])
        for number in 0..<41 {
            let found = image.security.tokens(mayHaveCode: settings.code(ofToken: "id-\(number)"))
            #expect(found.map(\.tokenID) == ([15, 40].contains(number) ? [] : ["id-\(number)"]))
        }
    }

    @Test func quotaIndexMatchesAScan() throws {
        var random = SplitMix64(seed: 5)
        var image = MetadataImage.empty
        let names: [String?] = [nil, "a", "b", "c"]
        let shapes = [["user"], ["client-id"], ["user", "client-id"], ["user", "client-id"]]
        for _ in 0..<200 {
            var record = ClientQuotaRecord()
            record.entity = shapes[Int.random(in: 0..<4, using: &random)].map {
                .init(entityType: $0, entityName: names[Int.random(in: 0..<4, using: &random)])
            }
            record.key = "producer_byte_rate"
            record.remove = Bool.random(using: &random)
            try image.replay([.clientQuotaRecord(record)])
            for data in record.entity {
                let part = ClientQuotaEntity.Part(type: data.entityType, name: data.entityName)
                let expected = image.quotas.entities.filter { $0.parts.contains(part) }
                let request = DescribeClientQuotasRequest(components: [
                    .init(
                        entityType: part.type, matchType: part.name == nil ? 1 : 0, match: part.name
                    )
                ])
                try #require(image.quotaCandidates(for: request) == expected)
            }
        }
    }

    @Test func slicesKeepTheChecksOfTheWholeRequest() throws {
        var cluster = try TestCluster()
        let id = try cluster.create("t0").topicID
        let controller = cluster.controller
        let limit = Controller.maxItemsPerSlice
        func creation(_ names: [String], partitions: Int32 = 1) -> [[String]]? {
            let topics = names.map {
                CreateTopicsRequest.CreatableTopic(
                    name: $0, numPartitions: partitions, replicationFactor: 1)
            }
            return CreateTopicsRequest(topics: topics).slices(for: controller)?.map {
                $0.topics.map(\.name)
            }
        }
        let names = (0..<2 * limit).map { "t\($0)" }
        #expect(creation(Array(names[..<limit])) == nil)
        #expect(creation(Array(names[...limit]))?.map(\.count) == [limit, 1])
        #expect(creation(names + ["t0"])?.last?.suffix(2) == ["t0", "t0"])
        #expect(creation(["a", "b"], partitions: 5000) == [["a"], ["b"]])
        #expect(creation(["a", "b"], partitions: 5001) == nil)
        let deletion = DeleteTopicsRequest(
            topics: names.map { .init(name: $0) } + [.init(name: nil, topicID: id)])
        let slices = try #require(deletion.slices(for: controller))
        #expect(
            slices.count == 2 && slices.allSatisfy { controller.deleteTopics($0).records.isEmpty })
    }

    @Test func electionsAndListingsSelectOnlyTheTopicsConcerned() throws {
        var cluster = try TestCluster(brokers: 3)
        for (name, replicas) in [("a", [1, 2]), ("b", [2, 1]), ("c", [2, 1])] as [(String, [Int32])]
        {
            try cluster.create(name, partitions: -1, replicas: -1, assignments: [replicas])
        }
        try cluster.apply(cluster.controller.fenceBrokers([1]))
        #expect(
            cluster.controller.partitionsNeeding(.preferred).map(\.partitions) == [[0], [], []])
        for target in [[2, 3], nil] as [[Int32]?] {
            let request = AlterPartitionReassignmentsRequest(topics: [
                .init(name: "c", partitions: [.init(partitionIndex: 0, replicas: target)])
            ])
            try cluster.apply(cluster.controller.alterPartitionReassignments(request))
            #expect(
                cluster.image.topics.sorted(with: \.reassigning).map(\.name)
                    == (target == nil ? [] : ["c"]))
        }
    }

    @Test func shardedDictionaryMatchesDictionaryAndClonesOneShard() {
        var random = SplitMix64(seed: 1)
        var map: ShardedDictionary<Int, Int> = [:]
        var model: [Int: Int] = [:]
        for step in 0..<20_000 {
            let key = Int.random(in: 0..<10_000, using: &random)
            if step % 4 == 0 {
                let removed = map.removeValue(forKey: key)
                #expect(removed == model.removeValue(forKey: key))
            } else {
                map[key] = step
                model[key] = step
            }
            guard step == 100 || step % 5000 == 4999 else { continue }
            #expect(map.count == model.count && map.allSatisfy { model[$0.key] == $0.value })
            #expect(map.keys.sorted() == model.keys.sorted())
        }
        var copy = map
        copy[-1] = 0
        let cloned = zip(map.shards, copy.shards).filter {
            unsafeBitCast($0, to: Int.self) != unsafeBitCast($1, to: Int.self)
        }
        #expect(map[-1] == nil && cloned.count == 1 && cloned[0].1.count < map.count / 50)
    }
}
