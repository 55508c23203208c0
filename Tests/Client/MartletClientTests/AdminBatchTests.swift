import KafkaProtocol
import KafkaText
import KafkaWire
import Testing

@testable import MartletClient

/// Tests how calls on many items are split into requests.
@Suite(.timeLimit(.minutes(3))) struct AdminBatchTests {
    /// The number of items in each request.
    private let sizes = Shared<[Int]>([])

    private func script<R: KafkaRequest>(
        _: R.Type, size: @escaping @Sendable (R) -> Int,
        _ respond: @escaping @Sendable (R) -> R.Response
    ) -> [APIKey: ScriptedBroker.Script] {
        [
            R.apiKey: { [sizes] reader, version in
                let request = try R(from: &reader, version: version)
                sizes.update { $0.append(size(request)) }
                return respond(request)
            }
        ]
    }

    private func withAdmin(
        _ scripts: [APIKey: ScriptedBroker.Script], _ body: (Admin) async throws -> Void
    ) async throws {
        try await ScriptedBroker.with(scripts) { address in
            let admin = try Admin(bootstrap: address)
            try await body(admin)
            await admin.close()
        }
    }

    /// The broker does not support ConsumerGroupDescribe.
    @Test(arguments: [
        (100, [100]), (101, [1, 100]), (1_001, [1] + Array(repeating: 100, count: 10)),
    ])
    func groupsShareRequests(count: Int, expected: [Int]) async throws {
        let scripts = script(DescribeGroupsRequest.self, size: \.groups.count) { request in
            .init(groups: request.groups.map { .init(groupID: $0, groupState: "of \($0)") })
        }
        let ids = (0..<count).map { "g\($0)" }
        try await withAdmin(scripts) { admin in
            let found = await admin.describeGroups(exactIDs: ids + ["g0"])
            let states = try ids.map { try found[$0]?.get().state }
            #expect(states == ids.map { "of \($0)" })
        }
        #expect(sizes.value.sorted() == expected)
    }

    @Test func aGroupWithAnErrorGetsARequestOfItsOwn() async throws {
        let scripts = script(OffsetFetchRequest.self, size: \.groups.count) { request in
            let groups = request.groups.map(\.groupID)
            var response = OffsetFetchResponse()
            for id in groups where id != "omitted" || groups.count == 1 {
                var group = OffsetFetchResponse.OffsetFetchResponseGroup(groupID: id)
                let offset = Int64(id.utf8.count)
                group.topics = [
                    .init(
                        name: "t", partitions: [.init(partitionIndex: 0, committedOffset: offset)])
                ]
                if id == "denied" { group.errorCode = KafkaError.groupAuthorizationFailed.code }
                if id == "moved", groups.count > 1 {
                    group.errorCode = KafkaError.notCoordinator.code
                }
                response.groups.append(group)
            }
            return response
        }
        let ids = ["moved", "omitted", "\u{E9}", "e\u{301}"]
        try await withAdmin(scripts) { admin in
            let found = await admin.listGroupOffsets(exactIDs: ids + ["denied"])
            let offsets = try ids.map { try found[$0]?.get().values.first?.offset.rawValue }
            #expect(offsets == [5, 7, 2, 3])
            #expect(found["denied"] == .failure(.broker(.groupAuthorizationFailed, message: nil)))
        }
        #expect(sizes.value == [5, 1, 1, 1])
    }

    @Test(arguments: [(1_000, [1_000]), (1_001, [1_000, 1])])
    func configsAreDescribedInBatches(count: Int, expected: [Int]) async throws {
        let scripts = script(DescribeConfigsRequest.self, size: \.resources.count) { request in
            .init(
                results: request.resources.map {
                    .init(resourceType: $0.resourceType, resourceName: $0.resourceName)
                })
        }
        try await withAdmin(scripts) { admin in
            let found = try await admin.describeConfigs((0..<count).map { .topic("t\($0)") })
            let entries = try found.values.map { try $0.get() }
            #expect(entries.count == count)
        }
        #expect(sizes.value == expected)
    }

    @Test func aFailedBatchEndsTheCallAndKeepsEarlierResults() async throws {
        let admin = try Admin(bootstrap: "127.0.0.1:1")
        var requests = 0
        let found = await admin.inBatches(Array(0..<3_000)) {
            batch throws(ClientError) -> [Int: Result<Int, ClientError>] in
            requests += 1
            guard requests == 1 else { throw .timedOut("t") }
            return Dictionary(uniqueKeysWithValues: batch.map { ($0, .success($0)) })
        }
        await admin.close()
        #expect(requests == 2)
        #expect(found[999] == .success(999))
        #expect(found[2_999] == .failure(.timedOut("t")))
    }

    /// Each topic has one partition, and a page has at most seven.
    @Test func pagesRepeatOnlyTheNamesOfTheirBatch() async throws {
        let scripts = script(DescribeTopicPartitionsRequest.self, size: \.topics.count) { request in
            let names = request.topics.map(\.name)
            var response = DescribeTopicPartitionsResponse()
            response.topics = names.prefix(7).map {
                .init(name: $0, partitions: [.init(partitionIndex: 0)])
            }
            response.nextCursor = names.dropFirst(7).first.map {
                .init(topicName: $0, partitionIndex: 0)
            }
            return response
        }
        try await withAdmin(scripts) { admin in
            let names = (0..<200).map { "t\($0)" }
            let found = try await admin.describeTopicDetails(names, partitionsPerAnswer: 10)
            let counts = try names.map { try found[$0]?.get().partitions.count }
            #expect(Set(counts) == [1])
        }
        #expect(sizes.value.count == 40)
        #expect(sizes.value.max() == 10)
    }
}
