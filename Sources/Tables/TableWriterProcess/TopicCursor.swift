import KafkaProtocol
import KafkaRecords
import KafkaWire
import MartletClient
import TableWriterCore

/// Reads a topic with `read_committed`, one Fetch at a time and without a session or a buffer, so
/// that an idle topic costs nothing. Each request names the topic's ID and the last leader epoch.
package struct TopicCursor {
    /// The result of one Fetch.
    package enum Outcome {
        /// Every position is at the end of the view.
        case atEnd
        case advanced
        /// The leader has returned nothing yet, or `take` has declined a record.
        case interrupted
        /// The log does not continue at a position: it was truncated, deleted or replaced.
        case diverged
    }

    /// The size limit of a response in bytes. A larger first batch is still returned.
    static let maxFetchBytes = 4 << 20

    /// By partition.
    package private(set) var positions: [LogPosition]
    private let topicID: KafkaUUID
    private let maxBatchBytes: Int
    /// The partition at which the next request starts.
    private var first = 0

    /// - Parameter maxBatchBytes: the size limit of a batch after decompression.
    package init(topicID: KafkaUUID, positions: [LogPosition], maxBatchBytes: Int) {
        self.topicID = topicID
        self.positions = positions
        self.maxBatchBytes = maxBatchBytes
    }

    /// Returns whether a view is of the same topic, and no position is beyond its end.
    package func isWithin(_ view: TopicView) -> Bool {
        view.topic.id == topicID && zip(positions, view.ends).allSatisfy { $0.offset <= $1 ?? .max }
    }

    /// Returns the partitions that have records to read, starting with the one whose turn it is.
    func unread(in view: TopicView) -> [Int] {
        let count = min(positions.count, view.ends.count)
        return (0..<count).map { ($0 + first) % count }
            .filter { positions[$0].offset < view.ends[$0] ?? 0 }
    }

    /// Fetches from one leader.
    ///
    /// - Parameters:
    ///   - take: receives each record with its partition and leader epoch. It returns false to
    ///     decline the record and the rest of the response.
    ///   - passed: receives a partition's position after each batch, also one without records.
    ///   - compacted: receives a partition before a batch that compaction has thinned, or that
    ///     follows missing offsets. It returns false to decline the rest of the response.
    package mutating func fetch(
        _ view: TopicView, with queries: TopicQueries, take: (Record, Int32, Int32) -> Bool,
        passed: (Int32, LogPosition) -> Void = { _, _ in },
        compacted: (Int32) -> Bool = { _ in true }
    ) throws -> Outcome {
        let unread = unread(in: view)
        guard let next = unread.first else { return .atEnd }
        first = next + 1
        let leader = try view.topic.leader(of: next).id
        let request = request(unread.filter { view.topic.partitions[$0].leader == leader }, view)
        let reply = try queries.call {
            try await $0.send(request, to: .broker(leader), versions: 13...Int16.max)
        }
        guard try Self.continues(reply.response.errorCode) else { return .diverged }
        let before = positions
        for part in reply.response.responses.flatMap(\.partitions) {
            let index = Int(part.partitionIndex)
            guard try Self.continues(part.errorCode), part.divergingEpoch.epoch < 0 else {
                return .diverged
            }
            guard case .inFrame(let range) = part.records, positions.indices.contains(index) else {
                continue
            }
            do throws(BatchError) {
                let bytes = reply.frame.span.bytes.extracting(range)
                guard try read(bytes, of: part, take, passed, compacted) else {
                    return .interrupted
                }
            } catch {
                throw ClientError.corruptRecords(
                    "\(view.topic.name)-\(index) at offset \(positions[index].offset): \(error)")
            }
        }
        return positions == before ? .interrupted : .advanced
    }

    private func request(_ partitions: [Int], _ view: TopicView) -> FetchRequest {
        // Equal shares keep the partitions at about the same time, and so few files open.
        let share = max(64 << 10, Self.maxFetchBytes / partitions.count)
        var topic = FetchRequest.FetchTopic(topicID: topicID)
        topic.partitions = partitions.map {
            .init(
                partition: Int32($0),
                currentLeaderEpoch: view.topic.partitions[$0].leaderEpoch.rawValue,
                fetchOffset: positions[$0].offset, lastFetchedEpoch: positions[$0].leaderEpoch,
                partitionMaxBytes: Int32(share))
        }
        return FetchRequest(
            maxWaitMs: 200, minBytes: 1, maxBytes: Int32(Self.maxFetchBytes),
            isolationLevel: IsolationLevel.readCommitted.rawValue, topics: [topic])
    }

    /// Returns whether the log continues at the position, or throws the error of another code.
    private static func continues(_ code: Int16) throws(ClientError) -> Bool {
        guard code != 0 else { return true }
        switch KafkaError(code: code) {
        case .offsetOutOfRange, .unknownTopicID, .inconsistentTopicID: return false
        case let error: throw .broker(error, message: nil)
        }
    }

    /// Passes on the committed records in one partition's bytes. Returns false if one is declined.
    mutating func read(
        _ bytes: RawSpan, of part: FetchResponse.PartitionData,
        _ take: (Record, Int32, Int32) -> Bool, _ passed: (Int32, LogPosition) -> Void,
        _ compacted: (Int32) -> Bool = { _ in true }
    ) throws(BatchError) -> Bool {
        let partition = part.partitionIndex
        let index = Int(part.partitionIndex)
        var aborts = (part.abortedTransactions ?? []).sorted { $0.firstOffset > $1.firstOffset }
        var aborted: Set<Int64> = []
        var batches = BatchIterator(bytes)
        while let batch = try batches.next() {
            let header = batch.header
            let start = positions[index].offset
            try RecordBatchHeader.verifyCRC(bytes, at: batch.range.lowerBound, header: header)
            while let abort = aborts.last, abort.firstOffset <= header.lastOffset.rawValue {
                aborted.insert(aborts.removeLast().producerID)
            }
            if header.isControl { aborted.remove(header.producerID.rawValue) }
            guard header.nextOffset.rawValue > start else { continue }
            let span = header.nextOffset.rawValue - min(start, header.baseOffset.rawValue)
            if header.magic == 2, span > header.recordCount, !compacted(partition) { return false }
            let epoch = header.magic == 2 ? header.partitionLeaderEpoch.rawValue : -1
            let isAborted = header.isTransactional && aborted.contains(header.producerID.rawValue)
            if !header.isControl, !isAborted {
                let isTaken = try forEachRecord(in: bytes.extracting(batch.range), header) {
                    $0.offset.rawValue < start || take($0, partition, epoch)
                }
                guard isTaken else { return false }
            }
            positions[index] = LogPosition(offset: header.nextOffset.rawValue, leaderEpoch: epoch)
            passed(partition, positions[index])
        }
        return true
    }

    private func forEachRecord(
        in batch: RawSpan, _ header: RecordBatchHeader, _ take: (Record) -> Bool
    ) throws(BatchError) -> Bool {
        guard header.magic == 2 else {
            return try BatchReader.records(batch, limit: maxBatchBytes).allSatisfy(take)
        }
        return try BatchReader.withPayload(batch, header: header, limit: maxBatchBytes) {
            payload throws(BatchError) in
            var cursor = try RecordCursor(payload, header: header)
            while let fields = try cursor.next() {
                guard take(try cursor.record(fields, in: header)) else { return false }
            }
            return true
        }
    }
}
