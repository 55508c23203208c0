import KafkaRecords
import KafkaWire
import ToolSupport

/// Finds the start of each committed transaction that a truncation has split.
///
/// Its marker is set aside, but its first records stay in the partition's log. If the log's new
/// history aborts them, as after a link's failover, no consumer reads them, so they belong to the
/// export.
struct SplitTransactions {
    /// The segments of the partition's log that have such batches, in order.
    private var segments: [SetAsideDirectory.Segment] = []
    /// For each producer, the offsets in which all of its batches are of that transaction.
    private var spans: [ProducerID: Range<Offset>] = [:]

    /// Reads the log around the truncation. Warns if it may have lost the start of a transaction.
    init(_ directory: SetAsideDirectory, _ console: Console) throws {
        guard let cut = directory.cut else { return }
        var producers = try Self.firstCommits(in: directory.segments(), from: cut)
        guard !producers.isEmpty else { return }
        let log = try directory.segmentsOfPartition()
        let later = log[(log.lastIndex { $0.baseOffset <= cut.rawValue } ?? 0)...]
        producers.subtract(try Self.firstCommits(in: later, from: cut, only: producers))
        for segment in log.reversed() where segment.baseOffset < cut.rawValue {
            guard !producers.isEmpty else { return }
            segments.insert(segment, at: 0)
            for (producer, start) in try Self.starts(of: producers, in: segment, before: cut) {
                spans[producer] = start..<cut
                producers.remove(producer)
            }
        }
        let start = min(log.first?.baseOffset ?? 0, cut.rawValue)
        for producer in producers.sorted() {
            spans[producer] = .zero..<cut
            guard start > 0 else { continue }
            console.error(
                "\(directory.path): the first transaction of producer \(producer) may have "
                    + "records before offset \(start), which are no longer on this disk")
        }
    }

    /// Calls `body` with each of those batches, in order. Reports damage among them.
    func forEach(_ report: DamageReport, _ body: (RecordBatchHeader, [Record]) -> Void) throws {
        guard let end = spans.values.first?.upperBound else { return }
        for segment in segments {
            var scan = try SegmentSalvage(segment)
            while let part = scan.next() {
                guard case .batch(let header, let records) = part else {
                    report.add(segment.path, "damaged bytes may hide the start of a transaction")
                    continue
                }
                guard header.baseOffset < end else { return }
                if header.isTransactional, !header.isControl,
                    spans[header.producerID]?.contains(header.baseOffset) == true
                {
                    body(header, records)
                }
            }
        }
    }

    /// Returns the producers whose transaction may be open at `start`, and is then committed.
    private static func firstCommits(
        in segments: some Sequence<SetAsideDirectory.Segment>, from start: Offset,
        only wanted: Set<ProducerID>? = nil
    ) throws -> Set<ProducerID> {
        var decided: Set<ProducerID> = []
        var committed: Set<ProducerID> = []
        for segment in segments {
            var scan = try SegmentSalvage(segment)
            while let part = scan.next() {
                guard case .batch(let header, let records) = part, header.baseOffset >= start,
                    header.isTransactional, header.isControl || header.startsTransaction,
                    wanted?.contains(header.producerID) != false,
                    decided.insert(header.producerID).inserted
                else { continue }
                if header.isControl, let record = records.first,
                    try TransactionMarker(record)?.isCommit == true
                {
                    committed.insert(header.producerID)
                }
                if decided == wanted { return committed }
            }
        }
        return committed
    }

    /// Returns the offset from which each producer's batches are of one transaction, if the
    /// segment shows it.
    private static func starts(
        of producers: Set<ProducerID>, in segment: SetAsideDirectory.Segment, before end: Offset
    ) throws -> [ProducerID: Offset] {
        var starts: [ProducerID: Offset] = [:]
        var scan = try SegmentSalvage(segment)
        while let part = scan.next() {
            guard case .batch(let header, _) = part else { continue }
            guard header.baseOffset < end else { break }
            if producers.contains(header.producerID), header.isControl || header.startsTransaction {
                starts[header.producerID] = header.baseOffset
            }
        }
        return starts
    }
}

extension RecordBatchHeader {
    /// Whether it is the first batch of its producer's epoch, and so of a transaction.
    fileprivate var startsTransaction: Bool { isTransactional && baseSequence == 0 }
}
