import KafkaProtocol
import KafkaWire
import NodeStatus

@testable import SharePartitions

/// A share-partition with a log, a clock and a share coordinator that stores each offset singly.
final class Queue {
    private(set) var core: SharePartition
    private(set) var now = ClockReading(wallMs: 1_000_000, monotonicMs: 1000)
    private(set) var log: [(batch: IndexedBatch, records: [InspectedRecord]?)] = []
    private(set) var logEnd: Int64 = 0
    private var logStart: Int64 = 0
    private(set) var storedStart: Int64 = 0
    private var storedOffsets: [Int64: (count: Int16, state: Int8)] = [:]
    private(set) var lastWrite: StateWrite?
    /// While true, writes wait for `finishWrite`.
    var holdsWrites = false
    private(set) var writing: StateWrite?

    init(
        start: Int64 = 0, stored: [StoredRange] = [],
        _ change: (inout ShareSettings) -> Void = { _ in }
    ) {
        var settings = ShareSettings()
        change(&settings)
        core = SharePartition(startOffset: start, stored: stored, settings: settings, now: now)
        store(StateWrite(startOffset: start, finishedCount: 0, ranges: stored))
    }

    // MARK: The log

    /// Appends batches with these numbers of records.
    func append(_ sizes: Int...) { for size in sizes { append(size: size, records: nil) } }

    /// Appends one batch. 0 stands for a null key; delays are in ms from now.
    func append(keys: [UInt64], delays: [Int64] = []) {
        let records = keys.enumerated().map { index, key in
            InspectedRecord(
                offset: logEnd + Int64(index), keyHash: key == 0 ? nil : key,
                deliverAtMs: index < delays.count ? now.wallMs + delays[index] : 0)
        }
        append(size: keys.count, records: records)
    }

    func append(size: Int, records: [InspectedRecord]?, aheadMs: Int64 = 0) {
        let offsets = logEnd..<logEnd + Int64(size)
        let timestamp = now.wallMs + aheadMs
        log.append(
            (IndexedBatch(offsets: offsets, byteCount: 100, maxTimestamp: timestamp), records))
        logEnd = offsets.upperBound
        core.noteLogEnd(logEnd, now: now)
    }

    /// Leaves a gap in the log, as compaction does.
    func skip(_ count: Int64) { logEnd += count }

    /// Removes a batch, as compaction does.
    func removeBatch(at index: Int) { log.remove(at: index) }

    func deleteRecords(below offset: Int64) {
        logStart = offset
        advance(0)
    }

    // MARK: Members

    func advance(_ ms: Int64) {
        now.wallMs += ms
        now.monotonicNs += ms * 1_000_000
        core.advance(now: now, logStartOffset: logStart)
        core.noteLogEnd(logEnd, now: now)
        write()
    }

    /// Acquires records, of which the response can contain those below `end`.
    func take(
        _ member: ShareMemberID, _ count: Int64 = 500, batchSize: Int64 = 500, strict: Bool = false,
        below end: Int64 = .max
    ) -> [Selection.Part] {
        core.join(member)
        let request = AcquireRequest(
            member: member, maxRecords: count, batchSize: batchSize, isRecordLimit: strict)
        var selection = core.select(request)
        while !selection.isComplete, core.mayReadAhead {
            let offset = core.readOffset
            let next = log.partitionPoint { $0.batch.offsets.upperBound <= offset }
            guard next < log.count,
                core.admit(log[next].batch, records: log[next].records, now: now)
            else { break }
            selection = core.select(request)
        }
        selection.truncate(to: end)
        core.acquire(selection, for: member, now: now)
        write()
        return selection.parts
    }

    /// Like `take`, with a result such as `0-9 #1, 12 #2`.
    @discardableResult
    func fetch(
        _ member: ShareMemberID, _ count: Int64 = 500, batchSize: Int64 = 500, strict: Bool = false,
        below end: Int64 = .max
    ) -> String {
        take(member, count, batchSize: batchSize, strict: strict, below: end)
            .map { "\(Self.text($0.offsets)) #\($0.deliveryCount)" }.joined(separator: ", ")
    }

    static func text(_ offsets: Range<Int64>) -> String {
        offsets.count == 1
            ? "\(offsets.lowerBound)" : "\(offsets.lowerBound)-\(offsets.upperBound - 1)"
    }

    @discardableResult
    func acknowledge(_ member: ShareMemberID, _ items: [(ClosedRange<Int64>, Acknowledgement.Kind)])
        -> KafkaError
    {
        do throws(ShareError) {
            var list = Acknowledgements()
            for (offsets, kind) in items {
                try list.append(
                    first: offsets.lowerBound, last: offsets.upperBound, types: [kind.rawValue],
                    allowsRenewal: true)
            }
            _ = try core.acknowledge(list, from: member, now: now)
        } catch {
            return error.code
        }
        write()
        return .none
    }

    @discardableResult
    func accept(_ member: ShareMemberID, _ offsets: ClosedRange<Int64>) -> KafkaError {
        acknowledge(member, [(offsets, .accept)])
    }

    @discardableResult
    func release(_ member: ShareMemberID, _ offsets: ClosedRange<Int64>) -> KafkaError {
        acknowledge(member, [(offsets, .release)])
    }

    func disconnect(_ member: ShareMemberID) {
        core.leave(member, releasing: true, now: now)
        write()
    }

    /// Applies an operator's command. Returns the error message, or an empty string.
    @discardableResult
    func perform(_ command: RecordCommand, _ offset: Int64) -> String {
        do { _ = try core.perform(command, at: offset, logEndOffset: logEnd) } catch {
            return error.message ?? error.code.name
        }
        write()
        return ""
    }

    func change(_ body: (inout SharePartition) -> Void) {
        body(&core)
        write()
    }

    var status: SharePartitionStatus {
        var status = SharePartitionStatus(topic: "t", partition: 0)
        core.report(into: &status, logEndOffset: logEnd, now: now)
        return status
    }

    // MARK: The coordinator

    private func write() {
        while writing == nil, let write = core.takeWrite(now: now) {
            writing = write
            lastWrite = write
            guard !holdsWrites else { return }
            finishWrite()
        }
    }

    func finishWrite(isCommitted: Bool = true) {
        guard let finished = writing.take() else { return }
        if isCommitted { store(finished) }
        core.writeFinished(isCommitted: isCommitted, now: now)
        write()
    }

    private func store(_ write: StateWrite) {
        storedStart = max(storedStart, write.startOffset)
        for range in write.ranges {
            let new = (count: range.deliveryCount, state: range.state.rawValue)
            for offset in range.offsets where storedOffsets[offset].map({ $0 < new }) ?? true {
                storedOffsets[offset] = new
            }
        }
    }

    /// The stored ranges, with equal neighbours joined.
    var stored: [StoredRange] {
        var ranges: [StoredRange] = []
        for offset in storedOffsets.keys.sorted() where offset >= storedStart {
            guard let value = storedOffsets[offset],
                let state = StoredRange.State(rawValue: value.state)
            else { continue }
            if let last = ranges.last, last.offsets.upperBound == offset, last.state == state,
                last.deliveryCount == value.count
            {
                ranges[ranges.count - 1].offsets = last.offsets.lowerBound..<offset + 1
            } else {
                ranges.append(StoredRange(offset..<offset + 1, state, deliveryCount: value.count))
            }
        }
        return ranges
    }

    /// Loads the stored state, as a new leader does. A write in flight is lost.
    func changeLeader() {
        writing = nil
        core = SharePartition(
            startOffset: storedStart, stored: stored, settings: core.settings, now: now)
        advance(0)
    }
}
