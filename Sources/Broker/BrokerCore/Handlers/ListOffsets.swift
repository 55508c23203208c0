import KafkaConfig
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog
import TieredStorage

extension API {
    static let listOffsets = API(ListOffsetsRequest.self, needs: .named((.describe, .topic))) {
        ListOffsetsHandler(loop: $0).listOffsets($1, $2)
    }
}

/// ListOffsets (key 2): returns the offset for a timestamp or a sentinel value.
///
/// Without tiered storage, `SpecialTimestamp.earliestLocal` equals the earliest offset, and
/// `latestTiered` and `earliestPendingUpload` return no offset. A timestamp lookup reads the log,
/// so it runs off the event loop, and it covers both tiers.
///
/// As in Apache Kafka, the result includes records that the client wrote with `acks=1` before the
/// request.
private struct ListOffsetsHandler {
    unowned let loop: any RequestServices

    func listOffsets(_ request: ListOffsetsRequest, _ context: RequestContext) {
        loop.collect(request.topics, cost: 1, now: context.now) { topic, now, done in
            let lookup = OffsetLookup(
                topic: topic, found: loop.topic(named: topic.name, for: .describe, context),
                view: loop.view, readCommitted: request.isolationLevel == 1,
                replicaID: request.replicaID, version: context.apiVersion)
            done(lookup, now)
        } then: { lookups, now in
            prepare(lookups, timeoutMs: Int64(request.timeoutMs), context.at(now))
        }
    }

    /// Waits until the ends of the logs are known, and then responds.
    private func prepare(_ lookups: [OffsetLookup], timeoutMs: Int64, _ context: RequestContext) {
        loop.whenReadable(
            lookups.flatMap(\.endDependentCells), .required, maxWaitMs: ReadableWait.maxWaitMs,
            now: context.now
        ) { loop in
            guard loop.view.tieringMetrics != nil else { return respond(lookups, context) }
            let cells = lookups.filter { !$0.isReplica }.flatMap { lookup in
                lookup.topic.partitions.compactMap { lookup.found[$0.partitionIndex] }
            }
            loop.whenSourcesPolled(cells, now: context.now) {
                consultStore(lookups, timeoutMs: timeoutMs, context)
            }
        }
    }

    private func respond(_ lookups: [OffsetLookup], _ context: RequestContext) {
        let count = lookups.reduce(0) { $0 + $1.topic.partitions.count }
        guard count > WorkBudget.slice || lookups.contains(where: \.readsLog) else {
            return loop.respond(
                ListOffsetsResponse(topics: lookups.map { $0.makeResponse() }), to: context)
        }
        loop.inBackground(context) { [damage = loop.view.damage] effects in
            defer { effects.wakes += damage?.pendingWakes ?? [] }
            return ListOffsetsResponse(topics: lookups.map { $0.makeResponse() })
        }
    }

    /// Runs the lookups that may need the remote store on the tiering thread, and then responds.
    ///
    /// - Parameter timeoutMs: the request's own timeout; 0 if it has none (KIP-1075).
    private func consultStore(_ all: [OffsetLookup], timeoutMs: Int64, _ context: RequestContext) {
        var lookups = all
        var pending = 1
        let finish = {
            pending -= 1
            if pending == 0 { respond(lookups, context) }
        }
        let configs = loop.view.controller.brokerConfigs
        let timeoutMs =
            timeoutMs > 0 ? timeoutMs : configs.number(.remoteListOffsetsRequestTimeoutMs)
        for (index, lookup) in all.enumerated() {
            for (cell, requested) in lookup.tieredPartitions {
                let partition = cell.topicPartition.partition
                if requested.concernsUploads {
                    // Without the catalog the result is -1, so a follower need not wait for it.
                    if !lookup.isReplica { pending += 1 }
                    loop.withDownloads(
                        timeoutMs: min(timeoutMs, configs.number(.remoteFetchMaxWaitMs)),
                        now: context.now,
                        { downloads, deadline, reply in
                            downloads.loadCatalog(of: cell, deadlineMs: deadline) { reply(true) }
                        },
                        then: { (_: Bool?, _) in if !lookup.isReplica { finish() } })
                    continue
                }
                pending += 1
                loop.findOffset(
                    in: cell,
                    timestamp: requested.special == .maxTimestamp ? nil : requested.timestamp,
                    timeoutMs: timeoutMs,
                    now: context.now
                ) { found, _ in
                    lookups[index].searched[partition] = found
                    finish()
                }
            }
        }
        finish()
    }
}

extension ListOffsetsRequest.ListOffsetsPartition {
    fileprivate var special: SpecialTimestamp? { SpecialTimestamp(rawValue: timestamp) }
    fileprivate var searchesLog: Bool { timestamp >= 0 || special == .maxTimestamp }
    fileprivate var concernsUploads: Bool {
        special == .latestTiered || special == .earliestPendingUpload
    }
}

/// The offset lookups for one topic.
private struct OffsetLookup: Sendable {
    let topic: ListOffsetsRequest.ListOffsetsTopic
    let found: FoundTopic
    let view: BrokerView
    let readCommitted: Bool
    let replicaID: Int32
    let version: Int16
    /// The results of the timestamp lookups that covered both tiers, by partition.
    var searched: [Int32: Downloads.Found] = [:]

    /// Whether the requester is a follower or a tool, which reads up to the log end offset.
    var isReplica: Bool { replicaID >= 0 || replicaID == SpecialReplicaID.debugging }

    /// Whether any timestamp has to be looked up in the log.
    var readsLog: Bool { topic.partitions.contains(where: \.searchesLog) }

    /// The partitions that this node leads and whose results depend on the remote store, each once.
    var tieredPartitions: [(PartitionCell, ListOffsetsRequest.ListOffsetsPartition)] {
        var seen: Set<Int32> = []
        return topic.partitions.compactMap { requested in
            guard requested.searchesLog || requested.concernsUploads,
                let cell = found[requested.partitionIndex],
                seen.insert(requested.partitionIndex).inserted
            else { return nil }
            let isTiered = cell.locked { replica in
                guard replica.leaderEpoch != nil, let mode = replica.log.config.tiering?.mode
                else { return false }
                return requested.searchesLog ? mode != .backup : cell.remote == nil
            }
            return isTiered ? (cell, requested) : nil
        }
    }

    /// The partitions for which a client requests the latest offset or a timestamp lookup. These
    /// results must include acknowledged records that are not yet synced to disk.
    var endDependentCells: [PartitionCell] {
        if isReplica { return [] }
        return topic.partitions.compactMap {
            $0.special == .latest || $0.searchesLog ? found[$0.partitionIndex] : nil
        }
    }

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
        guard requested.timestamp >= 0 || version >= requested.special?.firstVersion ?? .max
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
            return try cell.lookUp { replica throws(LogError) in
                try lookUp(requested, replica, cell.remote)
            }
        } catch {
            _ = view.damage?.readFailed(error, in: cell.topicPartition)
            return .failure(error.kafkaError)
        }
    }

    private func lookUp(
        _ requested: ListOffsetsRequest.ListOffsetsPartition, _ replica: PartitionReplica,
        _ remote: RemoteTier?
    ) throws(LogError) -> Result<TimestampedOffset?, KafkaError> {
        let known = LeaderEpoch(requested.currentLeaderEpoch)
        let epoch: LeaderEpoch
        switch replica.lookupEpoch(
            known: known, allowsFollower: replicaID == SpecialReplicaID.debugging)
        {
        case .success(let current): epoch = current
        case .failure(let error): return .failure(error)
        }
        if !isReplica, replica.isSourceUnknown(remote) { return .failure(unknownEnd) }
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
        if let result = searched[requested.partitionIndex] { return result.flatMap(below) }
        switch requested.special {
        case .latest: return isEndUnknown ? .failure(unknownEnd) : .success(at(end, epoch))
        case .earliestLocal where log.hasRemoteHead:
            return .success(at(log.localStartOffset, in: log))
        case .earliest, .earliestLocal:
            return .success(at(log.logStartOffset, replica.earliestEpoch))
        case .maxTimestamp where log.hasRemoteHead, nil where log.hasRemoteHead:
            // The partition's leader or configs changed while other lookups waited for the store.
            return .failure(unknownEnd)
        case .maxTimestamp: return below(try log.maxTimestampOffset())
        case .latestTiered: return .success(uploaded(isLast: true, replica, remote))
        case .earliestPendingUpload: return .success(uploaded(isLast: false, replica, remote))
        case nil: return below(try log.offset(forTimestamp: requested.timestamp, upTo: end))
        }
    }

    /// Returns the last uploaded offset or the earliest offset that is pending upload; -1 if there
    /// is none or it is unknown.
    private func uploaded(
        isLast: Bool, _ replica: PartitionReplica, _ remote: RemoteTier?
    ) -> TimestampedOffset {
        let log = replica.log
        guard log.config.tiering != nil else { return at(Offset(-1), .none) }
        guard let last = remote?.catalog.segments.last else {
            return isLast || log.hasRemoteHead
                ? at(Offset(-1), .none) : at(log.logStartOffset, replica.earliestEpoch)
        }
        // The source of a read-only topic may have uploaded records that are not stable yet.
        var end = min(last.used.upperBound, log.logEndOffset)
        // A follower may skip only what local retention may delete. Apache Kafka can still discard
        // the adopted segments that no confirmed catalog lists.
        if isReplica { end = min(end, max(log.uploadedEnd ?? .zero, log.localStartOffset)) }
        return at(isLast ? end - 1 : max(end, log.logStartOffset), in: log)
    }

    private func at(_ offset: Offset, in log: PartitionLog) -> TimestampedOffset {
        at(offset, log.epoch(of: offset))
    }

    /// The error for this API version while the end offset is unknown (KIP-207).
    private var unknownEnd: KafkaError {
        version >= 5 ? .offsetNotAvailable : .leaderNotAvailable
    }

    private func at(_ offset: Offset, _ epoch: LeaderEpoch) -> TimestampedOffset {
        TimestampedOffset(timestamp: -1, offset: offset, leaderEpoch: epoch)
    }
}
