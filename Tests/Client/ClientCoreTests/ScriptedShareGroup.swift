import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// A share consumer's core, and scripted brokers that serve it. Broker `n` leads partition `n` of
/// the topic `t`, whose log is one batch.
final class ScriptedShareGroup {
    /// A ShareFetch or ShareAcknowledge request.
    struct Exchange {
        var node: Int32
        var epoch: Int32
        /// The acknowledgements, each as `first-last:type`.
        var acknowledgements: [String]
        var fetch: ShareFetchRequest?
        var isRenewal = false
    }

    let cluster = ScriptedCluster()
    let driver: ScriptedDriver<ShareConsumerCore>
    /// The offsets that each broker has not handed out yet.
    var available: [Int32: Range<Int64>] = [:]
    /// Replaces the data of the next fetch.
    var nextData: ShareFetchResponse.PartitionData?
    /// Returns the error for a request's acknowledgements.
    var acknowledgementError: ([String]) -> KafkaError? = { _ in nil }
    private(set) var exchanges: [Exchange] = []
    private(set) var heartbeats: [ShareGroupHeartbeatRequest] = []
    private var lastID: UInt64 = 0

    init(brokers: [Int32] = [0], _ configure: (inout ShareConsumerSettings) -> Void = { _ in }) {
        var settings = ShareConsumerSettings(
            network: NetworkSettings(bootstrap: ScriptedCluster.bootstrap), groupID: "g")
        settings.network.pushesMetrics = false
        configure(&settings)
        driver = ScriptedDriver(cluster, ShareConsumerCore(settings, topics: ["t"], seed: 1))
        cluster.add("t", leaders: brokers)
        cluster.on(ShareGroupHeartbeatRequest.self) { [unowned self] request, _ in
            heartbeats.append(request)
            return ShareGroupHeartbeatResponse(
                errorCode: cluster.refusal(.shareGroupHeartbeat), memberEpoch: 1,
                heartbeatIntervalMs: 5_000,
                assignment: .init(topicPartitions: [.init(topicID: topicID, partitions: brokers)]))
        }
        cluster.on(ShareFetchRequest.self) { [unowned self] in try fetch($0, at: $1.node) }
        cluster.on(ShareAcknowledgeRequest.self) { [unowned self] in acknowledge($0, at: $1.node) }
    }

    private var topicID: KafkaUUID { cluster.topics[0].topicID }
    var fetches: [ShareFetchRequest] { exchanges.compactMap(\.fetch) }
    var acknowledgements: [String] { exchanges.flatMap(\.acknowledgements) }

    private func fetch(_ request: ShareFetchRequest, at node: Int32) throws -> ShareFetchResponse {
        let batches = request.topics.flatMap(\.partitions).flatMap(\.acknowledgementBatches)
            .map { "\($0.firstOffset)-\($0.lastOffset):\($0.acknowledgeTypes[0])" }
        exchanges.append(
            .init(
                node: node, epoch: request.shareSessionEpoch, acknowledgements: batches,
                fetch: request))
        let code = cluster.refusal(.shareFetch)
        guard code == 0 else { return ShareFetchResponse(errorCode: code) }
        var data = try nextData.take() ?? acquire(Int(request.maxRecords), at: node)
        data.partitionIndex = node
        if !batches.isEmpty { data.acknowledgeErrorCode = acknowledgementError(batches)?.code ?? 0 }
        return ShareFetchResponse(
            acquisitionLockTimeoutMs: 30_000,
            responses: [.init(topicID: topicID, partitions: [data])])
    }

    private func acquire(_ count: Int, at node: Int32) throws -> ShareFetchResponse.PartitionData {
        guard let all = available[node], !all.isEmpty else { return Self.data([], []) }
        let taken = all.prefix(count)
        available[node] = taken.upperBound..<all.upperBound
        return Self.data(
            try Batches.batch(taken.map { "\($0)" }, at: taken.lowerBound),
            [taken.lowerBound...taken.upperBound - 1])
    }

    static func data(
        _ batches: [UInt8], _ acquired: [ClosedRange<Int64>]
    ) -> ShareFetchResponse.PartitionData {
        .init(
            records: .bytes(batches),
            acquiredRecords: acquired.map {
                .init(firstOffset: $0.lowerBound, lastOffset: $0.upperBound, deliveryCount: 1)
            })
    }

    private func acknowledge(
        _ request: ShareAcknowledgeRequest, at node: Int32
    ) -> ShareAcknowledgeResponse {
        let batches = request.topics.flatMap(\.partitions).flatMap(\.acknowledgementBatches)
            .map { "\($0.firstOffset)-\($0.lastOffset):\($0.acknowledgeTypes[0])" }
        exchanges.append(
            .init(
                node: node, epoch: request.shareSessionEpoch, acknowledgements: batches,
                isRenewal: request.isRenewAck))
        let code = batches.isEmpty ? 0 : acknowledgementError(batches)?.code ?? 0
        return ShareAcknowledgeResponse(
            acquisitionLockTimeoutMs: 30_000,
            responses: [
                .init(topicID: topicID, partitions: [.init(partitionIndex: node, errorCode: code)])
            ])
    }

    // MARK: The application

    private func takeID() -> UInt64 {
        lastID += 1
        return lastID
    }

    /// Waits for records; returns none after `timeout`.
    func read(
        _ count: Int = 1, renews: Bool = false, timeout: Duration = .seconds(10)
    ) throws -> [AcquiredRecord] {
        let id = takeID()
        let seen = driver.outputs.count
        driver.core.wait(.init(count: count, renews: renews), id: id, until: driver.now + timeout)
        var found: Result<[AcquiredRecord], ClientError>?
        try driver.run(for: timeout + .seconds(2)) {
            for case .records(id, let result) in driver.outputs[seen...] { found = result }
            return found != nil
        }
        return try #require(found).get()
    }

    func enqueue(_ record: AcquiredRecord, _ outcome: DeliveryOutcome = .accept) {
        driver.core.acknowledge(record, outcome, id: nil, now: driver.now)
    }

    /// Acknowledges a record, and returns the error once there is a result.
    func acknowledge(
        _ record: AcquiredRecord, _ outcome: DeliveryOutcome = .accept
    ) throws -> ClientError? {
        try call { $0.acknowledge(record, outcome, id: $1, now: $2) }
    }

    func flush() throws -> ClientError? { try call { core, id, _ in core.flush(id: id) } }
    func close() throws -> ClientError? { try call { $0.close(id: $1, now: $2) } }
    func pause(_ duration: Duration) throws { try driver.run(for: duration) { false } }

    private func call(
        _ start: (inout ShareConsumerCore, UInt64, ClientInstant) -> Void
    ) throws -> ClientError? {
        let id = takeID()
        let now = driver.now
        let seen = driver.outputs.count
        start(&driver.core, id, now)
        var results: [ClientError?] = []
        try driver.run(for: .seconds(60)) {
            for case .finished(id, let error) in driver.outputs[seen...] { results.append(error) }
            return !results.isEmpty
        }
        try #require(results.count == 1)
        return results[0]
    }
}

extension [AcquiredRecord] {
    var offsets: [Int64] { map(\.record.offset.rawValue) }
}
