import KafkaProtocol
import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// A produce request and its response under construction.
///
/// It uses the wire formats of `ProduceRequest` and `ProduceResponse`, but stores the data in flat,
/// reusable arrays, so that a request allocates nothing (ADR 25).
final class ProduceExchange {
    struct Topic {
        /// Empty from version 13 on.
        let name: String
        let id: KafkaUUID
        /// Indices into `partitions`.
        let partitions: Range<Int>
    }

    struct Partition {
        let index: Int32
        /// The byte range of the partition's batches in the frame; empty if it has none.
        let records: Range<Int>
        fileprivate var error = KafkaError.none
        fileprivate var baseOffset: Int64 = -1
        fileprivate var logAppendTime: Int64 = -1
        fileprivate var logStartOffset: Int64 = -1
    }

    /// A partition whose high watermark has yet to reach `required`.
    private struct Wait {
        let position: Int
        let cell: PartitionCell
        let required: Offset
        /// The replica's `stepDowns` at the append.
        let stepDowns: Int
    }

    private(set) var transactionalID: String?
    private(set) var acks: Int16 = 0
    private(set) var timeoutMs: Int32 = 0
    private(set) var topics: [Topic] = []
    /// The partitions of all topics, in request order. A partition's `position` is its index in
    /// this array.
    private(set) var partitions: [Partition] = []
    /// Whether a partition's first batch is transactional.
    private(set) var isTransactional = false
    /// The throttle time imposed by a quota.
    var throttleMs: Int32 = 0
    private var reasons: [Int: (message: String?, records: [RecordRejection])] = [:]
    private var waits: [Wait] = []

    // MARK: Request

    /// Parses the request whose body starts at `start`.
    ///
    /// - Parameter likely: the expected topic name, reused on a match to avoid an allocation.
    func read(
        _ frame: RawSpan, from start: Int, version: Int16, likely: String
    ) throws(WireError) {
        let flexible = version >= 9
        var reader = WireReader(frame)
        _ = try reader.take(start)
        transactionalID = try reader.readNullableString(compact: flexible)
        acks = try reader.readInt16()
        timeoutMs = try reader.readInt32()
        for _ in 0..<(try reader.readCount(compact: flexible, minimum: flexible ? 3 : 6)) {
            let name =
                version < 13
                ? try reader.readString(compact: flexible, likely: likely, of: frame) : ""
            let id = version < 13 ? .zero : try reader.readUUID()
            let first = partitions.count
            for _ in 0..<(try reader.readCount(compact: flexible, minimum: flexible ? 6 : 8)) {
                let index = try reader.readInt32()
                let records = try reader.readBytesRange(compact: flexible) ?? 0..<0
                if flexible { try reader.skipTaggedFields() }
                partitions.append(Partition(index: index, records: records))
                if Self.isTransactional(records, of: frame) { isTransactional = true }
            }
            if flexible { try reader.skipTaggedFields() }
            topics.append(Topic(name: name, id: id, partitions: first..<partitions.count))
        }
        if flexible { try reader.skipTaggedFields() }
    }

    /// Clears the request's data and keeps the allocated capacity.
    fileprivate func forget() {
        precondition(
            !isWaiting, "a produce request completed while it was still waiting for replication")
        topics.clear()
        partitions.clear()
        if !reasons.isEmpty { reasons = [:] }
        transactionalID = nil
        isTransactional = false
        throttleMs = 0
    }

    /// Returns whether the first batch of `records` has the transactional flag.
    static func isTransactional(_ records: Range<Int>, of frame: RawSpan) -> Bool {
        records.count >= RecordBatchHeader.byteCount
            && RecordBatchHeader.isTransactional(frame, at: records.lowerBound)
    }

    // MARK: Outcome

    func succeed(_ position: Int, _ info: AppendInfo, logStartOffset: Offset) {
        partitions[position].baseOffset = info.baseOffset.rawValue
        partitions[position].logAppendTime = info.logAppendTime
        partitions[position].logStartOffset = logStartOffset.rawValue
    }

    func fail(
        _ position: Int, _ error: KafkaError, _ message: String? = nil,
        _ records: [RecordRejection] = []
    ) {
        let requested = partitions[position]
        partitions[position] = Partition(
            index: requested.index, records: requested.records, error: error)
        if message != nil || !records.isEmpty { reasons[position] = (message, records) }
    }

    var firstError: KafkaError? { partitions.first { $0.error != .none }?.error }

    // MARK: Waiting for in-sync replicas (`acks=-1`)

    var isWaiting: Bool { !waits.isEmpty }

    /// Delays the response until the partition's high watermark reaches `offset`.
    func wait(for offset: Offset, in cell: PartitionCell, stepDowns: Int, _ position: Int) {
        waits.append(Wait(position: position, cell: cell, required: offset, stepDowns: stepDowns))
    }

    /// Stops waiting for the partitions that have completed, failed or, if `expired`, timed out.
    func resolveWaits(ticket: WaitTicket, expired: Bool) {
        var kept = 0
        for index in waits.indices where !isSettled(waits[index], ticket, expired: expired) {
            waits.swapAt(kept, index)
            kept += 1
        }
        while waits.count > kept { waits.removeLast() }
    }

    private func isSettled(_ wait: Wait, _ ticket: WaitTicket, expired: Bool) -> Bool {
        let replica = wait.cell.enter()
        defer { wait.cell.leave() }
        switch replica.outcome(ofAppendEndingAt: wait.required, stepDowns: wait.stepDowns) {
        case .committed:
            if replica.inSyncCount < replica.minInSyncReplicas {
                fail(wait.position, .notEnoughReplicasAfterAppend)
            }
        case .unknown: fail(wait.position, replica.unavailableError)
        case .pending:
            guard expired else { return false }
            replica.cancelAwaitHighWatermark(ticket: ticket)
            fail(wait.position, .requestTimedOut)
        }
        return true
    }

    func cancel(_ ticket: WaitTicket) {
        for wait in waits { wait.cell.locked { $0.cancelAwaitHighWatermark(ticket: ticket) } }
    }

    // MARK: Response

    /// Encodes the response body, including the current leaders of partitions that other brokers
    /// lead (KIP-951).
    func encode(
        to writer: inout WireWriter, version: Int16, hints: inout LeaderHints
    ) throws(WireError) {
        let flexible = version >= 9
        writer.writeArrayCount(topics.count, compact: flexible)
        for topic in topics {
            if version < 13 { try writer.write(topic.name, compact: flexible) }
            if version >= 13 { writer.write(topic.id) }
            writer.writeArrayCount(topic.partitions.count, compact: flexible)
            for position in topic.partitions {
                let partition = partitions[position]
                var response = ProduceResponse.PartitionProduceResponse()
                response.index = partition.index
                response.baseOffset = partition.baseOffset
                response.logAppendTimeMs = partition.logAppendTime
                response.logStartOffset = partition.logStartOffset
                if partition.error != .none {
                    explain(position, of: topic, in: &response, version, &hints)
                }
                try response.encode(to: &writer, version: version)
            }
            if flexible { writer.writeUnsignedVarint(0) }
        }
        writer.write(throttleMs)
        if flexible { try hints.encodeNodes(to: &writer) }
    }

    private func explain(
        _ position: Int, of topic: Topic,
        in response: inout ProduceResponse.PartitionProduceResponse,
        _ version: Int16, _ hints: inout LeaderHints
    ) {
        let error = partitions[position].error
        response.errorCode = error.rawValue
        if let (message, records) = reasons[position] {
            response.errorMessage = message
            response.recordErrors = records.map {
                .init(batchIndex: Int32($0.index), batchIndexErrorMessage: $0.description)
            }
        }
        guard version >= 10,
            let leader = hints.leader(after: error, id: topic.id, name: topic.name, response.index)
        else { return }
        response.currentLeader = .init(leaderID: leader.id, leaderEpoch: leader.epoch)
    }
}

/// A pool of produce request objects that later requests reuse, to avoid allocations.
struct ProduceExchangePool {
    private var spare: [ProduceExchange] = []
    /// The maximum number of pooled produce request objects. One with more topics or partitions
    /// than this is not pooled.
    static let capacity = 64

    var count: Int { spare.count }

    mutating func acquire() -> ProduceExchange { spare.popLast() ?? ProduceExchange() }

    /// Returns `exchange` to the pool. It must not be used afterwards.
    mutating func recycle(_ exchange: ProduceExchange) {
        guard
            max(spare.count + 1, exchange.topics.count, exchange.partitions.count) <= Self.capacity
        else { return }
        exchange.forget()
        spare.append(exchange)
    }
}

extension WireReader {
    /// Reads the count of a non-nullable array.
    fileprivate mutating func readCount(compact: Bool, minimum: Int) throws(WireError) -> Int {
        try present(readArrayCount(compact: compact, minimumElementSize: minimum))
    }

    /// Reads a string, returning `likely` if the bytes match it. `input` is this reader's buffer.
    fileprivate mutating func readString(
        compact: Bool, likely: String, of input: RawSpan
    ) throws(WireError) -> String {
        var ahead = self
        let length = compact ? Int(try ahead.readUnsignedVarint()) - 1 : Int(try ahead.readInt16())
        guard length <= ahead.remaining, Self.spells(likely, input, at: ahead.offset, length)
        else { return try readString(compact: compact) }
        _ = try take(ahead.offset - offset + length)
        return likely
    }

    /// Returns whether the `count` bytes at `start` equal `text`. `input` must contain that range.
    private static func spells(
        _ text: String, _ input: RawSpan, at start: Int, _ count: Int
    ) -> Bool {
        guard text.utf8.count == count else { return false }
        var text = text
        let given = input.extracting(start..<start + count)
        // Both buffers have `count` bytes, and do not outlive the closures.
        return text.withUTF8 { known in
            unsafe given.withUnsafeBytes { bytes in
                var differences: UInt8 = 0
                for index in 0..<count { differences |= unsafe known[index] ^ bytes[index] }
                return differences == 0
            }
        }
    }
}
