import KafkaProtocol
import KafkaWire
import LogStorage
import Replication

extension API {
    static let listOffsets = API(ListOffsetsRequest.self, needs: .named((.describe, .topic))) {
        ListOffsetsHandler(loop: $0).listOffsets($1, $2)
    }
}

/// ListOffsets (key 2): returns the offset for a timestamp or a sentinel value.
///
/// The sentinels are -1 latest, -2 earliest, -3 largest timestamp (KIP-734), -4 earliest local, -5
/// last tiered (KIP-1005) and -6 earliest pending upload (KIP-1023). Without tiered storage, -4
/// equals the earliest offset, and -5 and -6 return no offset. A timestamp lookup reads the log, so
/// it runs off the event loop.
///
/// As in Apache Kafka, the result includes records that the client wrote with `acks=1` before the
/// request.
private struct ListOffsetsHandler {
    unowned let loop: any RequestServices

    func listOffsets(_ request: ListOffsetsRequest, _ context: RequestContext) {
        let lookups = request.topics.map { topic in
            OffsetLookup(
                topic: topic, found: loop.topic(named: topic.name, for: .describe, context),
                view: loop.view, readCommitted: request.isolationLevel == 1,
                isReplica: request.replicaID >= 0, version: context.apiVersion)
        }
        let readsLog = lookups.contains { $0.readsLog }
        loop.whenReadable(
            lookups.flatMap(\.endDependentCells), .required, maxWaitMs: ReadableWait.maxWaitMs,
            now: context.now
        ) { loop in
            guard readsLog else {
                return loop.respond(
                    ListOffsetsResponse(topics: lookups.map { $0.makeResponse() }), to: context)
            }
            loop.inBackground(context) {
                BackgroundResult(
                    message: ListOffsetsResponse(topics: lookups.map { $0.makeResponse() }))
            }
        }
    }
}

/// The offset lookups for one topic.
private struct OffsetLookup: Sendable {
    let topic: ListOffsetsRequest.ListOffsetsTopic
    let found: FoundTopic
    let view: BrokerView
    let readCommitted: Bool
    /// Whether the requester is a follower, which reads up to the log end offset.
    let isReplica: Bool
    let version: Int16

    /// Whether any timestamp has to be looked up in the log.
    var readsLog: Bool { topic.partitions.contains { $0.timestamp == -3 || $0.timestamp >= 0 } }

    /// The partitions for which a client requests the latest offset or a timestamp lookup. These
    /// results must include acknowledged records that are not yet synced to disk.
    var endDependentCells: [PartitionCell] {
        if isReplica { return [] }
        return topic.partitions.compactMap {
            $0.timestamp == -1 || $0.timestamp == -3 || $0.timestamp >= 0
                ? found[$0.partitionIndex] : nil
        }
    }

    /// The first API version that supports each sentinel timestamp.
    private static let firstVersions: [Int64: Int16] = [
        -1: 1, -2: 1, -3: 7, -4: 8, -5: 9, -6: 11,
    ]

    func makeResponse() -> ListOffsetsResponse.ListOffsetsTopicResponse {
        var uses: [Int32: Int] = [:]
        for partition in topic.partitions { uses[partition.partitionIndex, default: 0] += 1 }
        var seen: Set<Int32> = []
        // A duplicated partition gets a single error entry.
        let distinct = topic.partitions.filter { seen.insert($0.partitionIndex).inserted }
        return .init(
            name: topic.name,
            partitions: distinct.map {
                makeResponse($0, isRepeated: (uses[$0.partitionIndex] ?? 0) > 1)
            })
    }

    private func makeResponse(
        _ requested: ListOffsetsRequest.ListOffsetsPartition, isRepeated: Bool
    ) -> ListOffsetsResponse.ListOffsetsPartitionResponse {
        var response = ListOffsetsResponse.ListOffsetsPartitionResponse(
            partitionIndex: requested.partitionIndex)
        response.timestamp = -1
        response.offset = -1
        response.leaderEpoch = -1
        guard !isRepeated else {
            response.errorCode = KafkaError.invalidRequest.rawValue
            return response
        }
        guard requested.timestamp >= 0 || version >= Self.firstVersions[requested.timestamp] ?? .max
        else {
            response.errorCode = KafkaError.unsupportedVersion.rawValue
            return response
        }
        guard let cell = found[requested.partitionIndex] else {
            let error =
                found.denial ?? view.lookupError(named: topic.name, requested.partitionIndex)
            response.errorCode = error.rawValue
            return response
        }
        switch lookUp(requested, in: cell) {
        case .success(let found?):
            response.timestamp = found.timestamp
            response.offset = found.offset.rawValue
            if version >= 4 { response.leaderEpoch = found.leaderEpoch.rawValue }
        case .success(nil): break
        case .failure(let error): response.errorCode = error.rawValue
        }
        return response
    }

    private func lookUp(
        _ requested: ListOffsetsRequest.ListOffsetsPartition, in cell: PartitionCell
    ) -> Result<TimestampedOffset?, KafkaError> {
        do {
            return try cell.lookUp { replica throws(LogError) in try lookUp(requested, replica) }
        } catch {
            return .failure(error.kafkaError)
        }
    }

    private func lookUp(
        _ requested: ListOffsetsRequest.ListOffsetsPartition, _ replica: PartitionReplica
    ) throws(LogError) -> Result<TimestampedOffset?, KafkaError> {
        guard let epoch = replica.leaderEpoch else { return .failure(replica.unavailableError) }
        let known = LeaderEpoch(requested.currentLeaderEpoch)
        if known != .none && known < epoch { return .failure(.fencedLeaderEpoch) }
        if known != .none && known > epoch { return .failure(.unknownLeaderEpoch) }
        let log = replica.log
        let end =
            isReplica ? log.logEndOffset : replica.visibleEnd(readCommitted: readCommitted)
        // Immediately after an election, the new leader's high watermark may be stale, so clients
        // get a retriable error instead of an offset that could move backwards (KIP-207).
        let isEndUnknown = replica.isEndUnknown && !isReplica
        func below(_ found: TimestampedOffset?) -> Result<TimestampedOffset?, KafkaError> {
            if let found, found.offset < end { return .success(found) }
            return isEndUnknown ? .failure(unknownEnd) : .success(nil)
        }
        switch requested.timestamp {
        case -1: return isEndUnknown ? .failure(unknownEnd) : .success(at(end, epoch))
        case -2, -4: return .success(at(log.logStartOffset, replica.earliestEpoch))
        case -3: return below(try log.maxTimestampOffset())
        case -5, -6: return .success(at(Offset(-1), .none))
        default: return below(try log.offset(forTimestamp: requested.timestamp, upTo: end))
        }
    }

    /// The error for this API version while the end offset is unknown (KIP-207).
    private var unknownEnd: KafkaError {
        version >= 5 ? .offsetNotAvailable : .leaderNotAvailable
    }

    private func at(_ offset: Offset, _ epoch: LeaderEpoch) -> TimestampedOffset {
        TimestampedOffset(timestamp: -1, offset: offset, leaderEpoch: epoch)
    }
}
