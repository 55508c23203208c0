import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaText
import KafkaWire
import LogStorage
import PartitionCells

extension API {
    static let deleteRecords = API(DeleteRecordsRequest.self, needs: .named((.delete, .topic))) {
        DeleteRecordsHandler(loop: $0).deleteRecords($1, $2)
    }
}

/// DeleteRecords (key 21): advances a partition's log start offset, at most to its high watermark
/// (KIP-107).
///
/// The request succeeds once the new offset is on disk on the leader, on all live followers and on
/// the eligible leader replicas, so that no clean election brings a deleted record back.
private struct DeleteRecordsHandler {
    unowned let loop: any RequestServices

    func deleteRecords(_ request: DeleteRecordsRequest, _ context: RequestContext) {
        loop.collect(request.topics, now: context.now) { topic, now, done in
            done((topic.name, loop.topic(named: topic.name, for: .delete, context)), now)
        } then: { found, now in
            delete(request, UTF8Dictionary(found), context.at(now))
        }
    }

    private func delete(
        _ request: DeleteRecordsRequest, _ found: UTF8Dictionary<FoundTopic>,
        _ context: RequestContext
    ) {
        let cells = request.topics.flatMap { topic in
            topic.partitions.compactMap { found[topic.name]?[$0.partitionIndex] }
        }
        // Wait until records acknowledged with `acks=1` are synced and below the high watermark, so
        // that a client can delete the records that it has just written, as in Apache Kafka.
        loop.whenReadable(cells, .required, maxWaitMs: ReadableWait.maxWaitMs, now: context.now) {
            _ in
            raiseLogStarts(request, found, context)
        }
    }

    private func raiseLogStarts(
        _ request: DeleteRecordsRequest, _ found: UTF8Dictionary<FoundTopic>,
        _ context: RequestContext
    ) {
        let view = loop.view
        let ticket = loop.suspend(context)
        loop.inBackground({ effects -> DeleteRecordsResponse in
            var touched: [PartitionCell] = []
            var topics = request.topics.map { topic in
                DeleteRecordsResponse.DeleteRecordsTopicResult(
                    name: topic.name,
                    partitions: topic.partitions.map {
                        raiseLogStart($0, topic.name, found[topic.name], view, &touched)
                    })
            }
            var saved: Set<String> = []
            // Write the log start offset checkpoint of each affected directory. Look the
            // directories up again each time, because a replica may move to another one meanwhile.
            while let directory = touched.map(\.logDirectory).filter({ !saved.contains($0) }).min()
            {
                saved.insert(directory)
                do throws(FileError) {
                    for cell in touched where cell.logDirectory == directory {
                        effects.wakes += try cell.flushManifest(view.settings.durability)
                    }
                    try view.directories.checkpoint(.logStartOffset, of: directory)
                } catch {
                    effects.failures.append((directory, error))
                    failPartitions(&topics, in: directory, view, .kafkaStorageError)
                }
            }
            for cell in touched { effects.wakes += cell.locked { $0.logStartOffsetMoved() } }
            return DeleteRecordsResponse(topics: topics)
        }) { response, now in
            DeletedRecords(
                response, ticket: ticket,
                deadline: context.now.deadline(afterMs: Int64(request.timeoutMs))
            ).check(on: loop, now: now)
        }
    }
}

/// A response that waits for followers to store the new log start offsets, which they report when
/// they fetch.
private final class DeletedRecords {
    private var response: DeleteRecordsResponse
    /// The positions in `response` of the partitions that are not confirmed yet.
    private var pending: [(topic: Int, partition: Int)]
    private let ticket: WaitTicket
    private let deadline: Int64
    /// The interval at which the followers' progress is checked, in ms.
    private static let pauseMs: Int64 = 20

    init(_ response: DeleteRecordsResponse, ticket: WaitTicket, deadline: Int64) {
        self.response = response
        pending = response.topics.enumerated().flatMap { index, topic in
            topic.partitions.indices.map { (topic: index, partition: $0) }
        }
        self.ticket = ticket
        self.deadline = deadline
    }

    func check(on loop: any RequestServices, now: ClockReading) {
        guard loop.isSuspended(ticket) else { return }
        let isLate = now.monotonicNs >= deadline
        loop.visit(exchange(&pending, with: []), cost: WorkBudget.operation, now: now) {
            [self, unowned loop] place, _ in
            let cells = loop.view.topic(named: response.topics[place.topic].name)
            let isPresent = hasArrived(
                &response.topics[place.topic].partitions[place.partition], cells, loop.view,
                isLate: isLate)
            if !isPresent { pending.append(place) }
        } then: { [self, unowned loop] now in
            if pending.isEmpty { return loop.completed(ticket, message: response, now: now) }
            loop.after(Self.pauseMs, now: now) { [self] loop, now in check(on: loop, now: now) }
        }
    }

    private func hasArrived(
        _ result: inout DeleteRecordsResponse.DeleteRecordsPartitionResult, _ cells: TopicCells?,
        _ view: BrokerView, isLate: Bool
    ) -> Bool {
        guard result.errorCode == KafkaError.none.rawValue,
            let cell = cells?[result.partitionIndex]
        else { return true }
        let start = Offset(result.lowWatermark)
        let eligible = view.partition(ReplicaKey(cell))?.eligibleLeaderReplicas ?? []
        let (isConfirmed, leads) = cell.locked { replica in
            let isConfirmed = replica.confirmDeletion(below: start) {
                view.image.brokers[$0.rawValue]?.isFenced == false || eligible.contains($0.rawValue)
            }
            return (isConfirmed, replica.leaderEpoch != nil)
        }
        if isConfirmed { return true }
        // A former leader no longer knows its followers.
        guard isLate || !leads else { return false }
        let error: KafkaError = leads ? .requestTimedOut : .notLeaderOrFollower
        result.errorCode = error.rawValue
        result.lowWatermark = -1
        return true
    }
}

private func raiseLogStart(
    _ requested: DeleteRecordsRequest.DeleteRecordsPartition, _ topic: String, _ found: FoundTopic?,
    _ view: BrokerView, _ touched: inout [PartitionCell]
) -> DeleteRecordsResponse.DeleteRecordsPartitionResult {
    var result = DeleteRecordsResponse.DeleteRecordsPartitionResult(
        partitionIndex: requested.partitionIndex)
    result.lowWatermark = -1
    guard let cell = found?[requested.partitionIndex] else {
        let error = found?.denial ?? view.lookupError(named: topic, requested.partitionIndex)
        result.errorCode = error.rawValue
        return result
    }
    guard !TopicName.isInternal(topic) else {
        result.errorCode = KafkaError.invalidTopicException.rawValue
        return result
    }
    guard view.allowsDeleteRecords(topic: topic) else {
        result.errorCode = KafkaError.policyViolation.rawValue
        return result
    }
    let replica = cell.enter()
    defer { cell.leave() }
    guard replica.leaderEpoch != nil else {
        result.errorCode = replica.unavailableError.rawValue
        return result
    }
    let offset = requested.offset == -1 ? replica.highWatermark : Offset(requested.offset)
    guard offset >= .zero, offset <= replica.highWatermark else {
        result.errorCode = KafkaError.offsetOutOfRange.rawValue
        return result
    }
    // A recovery point has an earlier position, and is uploading these records. Streams purges
    // them later; a retriable error would make it wait for the upload.
    guard !cell.holds.keepsStart else {
        result.errorCode = KafkaError.operationNotAttempted.rawValue
        return result
    }
    do {
        try replica.log.deleteRecords(before: offset)
        result.lowWatermark = replica.log.logStartOffset.rawValue
        touched.append(cell)
    } catch {
        // This fails only for an offset beyond the log end; nothing is written here.
        result.errorCode = error.kafkaError.rawValue
    }
    return result
}

/// Fails the partitions in `directory`, whose log start offsets could not be saved.
private func failPartitions(
    _ topics: inout [DeleteRecordsResponse.DeleteRecordsTopicResult], in directory: String,
    _ view: BrokerView, _ error: KafkaError
) {
    for topic in topics.indices {
        let cells = view.topic(named: topics[topic].name)
        for partition in topics[topic].partitions.indices {
            let number = topics[topic].partitions[partition].partitionIndex
            guard cells?[number]?.logDirectory == directory else { continue }
            topics[topic].partitions[partition].errorCode = error.rawValue
            topics[topic].partitions[partition].lowWatermark = -1
        }
    }
}
