import KafkaProtocol
import KafkaRecords
import KafkaReplication
import KafkaWire
import NodeStatus
import Testing

@testable import BrokerCore

/// A node with two event loops, the topic `jobs`, and the share group `work:ers`.
final class ShareFixture {
    static let group = "work:ers"
    let node: TestNode
    let admin: TestClient
    let topicID: KafkaUUID
    private var memberCount = 0

    /// - Parameter start: the group's start offset; -1 for `share.auto.offset.reset`.
    init(
        _ configs: [String: String] = [:], broker: [String: String] = [:], partitions: Int32 = 1,
        topic: [String: String] = [:], start: Int64 = 0, stores: TestStores? = nil
    ) throws {
        node = try TestNode(loops: 2, stores: stores) {
            $0.staticConfigs["share.coordinator.state.topic.num.partitions"] = "1"
            for (name, value) in broker { $0.staticConfigs[name] = value }
        }
        admin = node.connect()
        topicID = try admin.createTopic("jobs", partitions: partitions, configs: topic)
        try configure(configs)
        let key = "\(Self.group):\(topicID):0"
        _ = try admin.call(FindCoordinatorRequest(keyType: 2, coordinatorKeys: [key]))
        try initialize(at: start, epoch: 1, partitions: partitions)
    }

    func initialize(at start: Int64, epoch: Int32, partitions: Int32 = 1) throws {
        let request = InitializeShareGroupStateRequest(
            groupID: Self.group,
            topics: [
                .init(
                    topicID: topicID,
                    partitions: (0..<partitions).map {
                        .init(partition: $0, stateEpoch: epoch, startOffset: start)
                    })
            ])
        #expect(
            try admin.call(request).results.flatMap(\.partitions).allSatisfy { $0.errorCode == 0 })
    }

    func configure(_ configs: [String: String], type: Int8 = 32, name: String = group) throws {
        guard !configs.isEmpty else { return }
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: type, resourceName: name,
                configs: configs.map { .init(name: $0.key, configOperation: 0, value: $0.value) })
        ])
        let result = try #require(try admin.call(request).responses.first)
        #expect(result.errorCode == 0, "\(result.errorMessage ?? "")")
    }

    func produce(_ count: Int, partition: Int32 = 0, size: Int = 1) throws {
        let value = String(repeating: "v", count: size)
        try admin.produce(Array(repeating: value, count: count), to: "jobs", partition: partition)
    }

    func produce(batch: [UInt8]) throws {
        let response = try admin.call(TestClient.produceRequest(batch, to: "jobs"), version: 12)
        #expect(response.responses.first?.partitionResponses.first?.errorCode == 0)
    }

    /// Returns a new member. Members alternate between the event loops.
    func member() -> ShareMember {
        memberCount += 1
        return ShareMember(node.connect(loop: memberCount % 2), id: "m\(memberCount)", topicID)
    }

    /// The number of fetches that the event loops keep in order to resume them.
    var retainedFetches: Int {
        var count = 0
        for loop in node.loops {
            var delayed = loop.delayed
            let next = delayed.newTicket()
            for number in 0..<next.request {
                let ticket = WaitTicket(loop: next.loop, request: number)
                if delayed.removeOperation(ticket) is PendingShareFetch { count += 1 }
            }
        }
        return count
    }

    func status() throws -> SharePartitionStatus? {
        let request = DescribeConfigsRequest(resources: [
            .init(
                resourceType: 32, resourceName: Self.group,
                configurationKeys: StatusKey.share.keys())
        ])
        // The admin's connection does not outlast an idle share-partition.
        let client = node.connect()
        defer { client.disconnect() }
        let value = try client.call(request).results.first?.configs.first?.value
        return value.flatMap(SharePartitionStatus.init(json:))
    }
}

/// A connection with a share session.
final class ShareMember {
    typealias Verdict = (offsets: ClosedRange<Int64>, type: Int8)

    let client: TestClient
    var partitions: [Int32] = [0]
    private let id: String
    private let topicID: KafkaUUID
    private var epoch: Int32 = 0
    private(set) var last: TestClient.Answer<ShareFetchResponse>?

    init(_ client: TestClient, id: String, _ topicID: KafkaUUID) {
        self.client = client
        self.id = id
        self.topicID = topicID
    }

    /// The records of the last response.
    var records: [Record] {
        get throws {
            guard let last else { return [] }
            return try last.message.responses.flatMap(\.partitions).flatMap {
                try last.records($0.records)
            }
        }
    }

    /// Sends a fetch. Returns its result, such as `0-9 #1`, or `nil` while it waits.
    @discardableResult
    func fetch(
        _ count: Int32 = 500, waitMs: Int32 = 0, acknowledging verdicts: [Verdict] = [],
        _ change: (inout ShareFetchRequest) -> Void = { _ in }
    ) throws -> String? {
        let batches: [ShareFetchRequest.AcknowledgementBatch] = verdicts.map {
            .init(
                firstOffset: $0.offsets.lowerBound, lastOffset: $0.offsets.upperBound,
                acknowledgeTypes: [$0.type])
        }
        var request = ShareFetchRequest(
            groupID: ShareFixture.group, memberID: id, shareSessionEpoch: epoch, maxWaitMs: waitMs,
            minBytes: 1, maxRecords: count, batchSize: count,
            topics: [
                .init(
                    topicID: topicID,
                    partitions: partitions.map {
                        .init(partitionIndex: $0, acknowledgementBatches: batches)
                    })
            ])
        change(&request)
        epoch += 1
        try client.send(request, version: 2)
        return try result()
    }

    /// Returns the result of the fetch that was waiting, or `nil` if it still waits.
    func result() throws -> String? {
        last = try client.receive(ShareFetchResponse.self, version: 2)
        guard let response = last?.message else { return nil }
        var parts = response.errorCode == 0 ? [] : [KafkaError(code: response.errorCode).name]
        for data in response.responses.flatMap(\.partitions) {
            parts += [data.errorCode, data.acknowledgeErrorCode].filter { $0 != 0 }.map {
                KafkaError(code: $0).name
            }
            parts += data.acquiredRecords.map {
                "\($0.firstOffset)-\($0.lastOffset) #\($0.deliveryCount)"
            }
        }
        return parts.joined(separator: ", ")
    }

    /// Acknowledges without fetching. Returns the error's name, or an empty string.
    @discardableResult
    func acknowledge(_ offsets: ClosedRange<Int64>, _ type: Int8) throws -> String? {
        try fetch(0, acknowledging: [(offsets, type)])
    }
}
