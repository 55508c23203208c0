import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaRecords
import KafkaWire
import MartletParquet
import RowConversion

/// Writes the records of the error table that now become rows, and removes them from it.
///
/// It works in rounds of limited size. Each compares its records with the table and then with the
/// log, so that it repeats no row and undoes no later change. The table commits before the error
/// table, and an interrupted replay only finds its records written.
final class Replay: Chore {
    /// The bytes of the records of one round.
    private static let roundBytes = 32 << 20

    private struct Candidate {
        enum Verdict {
            /// The table has no row for it, which with keys may be the result of a later delete.
            case absent
            case due
            /// The table has the record, or a later change of its key.
            case obsolete
        }

        let record: Record
        let partition: Int32
        let location: (file: DataFile, position: Int)
        var verdict = Verdict.absent
    }

    private enum Phase {
        case collecting
        case comparing(TableScan, RecordColumns)
        case readingLog(LogScan)
    }

    private let ingestion: Ingestion
    private let log: any TopicLog
    private let extent: TopicExtent
    private let requestID: Int64
    private let isKeyed: Bool
    /// The rest of the error table; nil at its end.
    private var errors: (scan: TableScan, columns: RecordColumns)?
    private var phase = Phase.collecting
    private var candidates: [Candidate] = []
    private var bytes = 0
    /// The indexes of the candidates, by their keys or else by their partitions and offsets.
    private var indexes: [[UInt8]: [Int]] = [:]
    private var counts = (written: 0, obsolete: 0, bad: 0, unknown: 0)

    init(_ ingestion: Ingestion, requestID: Int64, extent: TopicExtent, log: any TopicLog) throws {
        self.ingestion = ingestion
        self.log = log
        self.extent = extent
        self.requestID = requestID
        isKeyed = ingestion.data.keys != nil
        guard let table = ingestion.errors?.owned?.table else { return }
        let columns = try RecordColumns(table.metadata.schema, withValue: true)
        errors = (try TableScan(table, as: columns.layout), columns)
    }

    func step() throws -> Bool {
        switch phase {
        case .collecting: return try collect()
        case .comparing(var scan, let columns):
            phase = .collecting
            for _ in 0..<Self.rowsPerStep {
                guard try scan.next() else {
                    phase = .readingLog(LogScan(log, ranges: unknownRanges))
                    return false
                }
                try compare(columns.record(of: scan.row))
            }
            phase = .comparing(scan, columns)
        case .readingLog(var scan):
            let hasMore = try scan.next(compare(logged:partition:))
            phase = hasMore ? .readingLog(scan) : .collecting
            if !hasMore { return try !finishRound() }
        }
        return false
    }

    /// Reads candidates until the round is full. Returns true if the replay is complete.
    private func collect() throws -> Bool {
        for _ in 0..<Self.rowsPerStep / 10 where bytes < Self.roundBytes {
            guard try errors?.scan.next() == true, let (scan, columns) = errors,
                let location = scan.location
            else {
                errors = nil
                break
            }
            let (record, partition) = columns.record(of: scan.row)
            try add(Candidate(record: record, partition: partition, location: location))
        }
        guard errors == nil || bytes >= Self.roundBytes else { return false }
        guard !candidates.isEmpty else {
            ingestion.update {
                $0.requestID = requestID
                $0.requestResult = summary
            }
            _ = try ingestion.commit(in: extent)
            return true
        }
        let table = ingestion.data.table
        let columns = try RecordColumns(table.metadata.schema, withValue: false)
        phase = .comparing(try TableScan(table, as: columns.layout), columns)
        return false
    }

    private func add(_ found: Candidate) throws {
        var candidate = found
        let record = candidate.record
        let index = Int(candidate.partition)
        // The table has not passed this record, so it will be read from the topic.
        guard ingestion.committed.indices.contains(index),
            record.offset.rawValue < ingestion.committed[index].offset
        else { return counts.bad += 1 }
        if record.timestamp < ingestion.state.replacedMs ?? .min {
            candidate.verdict = .obsolete
        } else if try !ingestion.canWrite(record, partition: candidate.partition) {
            return counts.bad += 1
        }
        indexes[try identity(record, candidate.partition), default: []].append(candidates.count)
        candidates.append(candidate)
        bytes += record.approximateSize
    }

    private func identity(_ record: Record, _ partition: Int32) throws -> [UInt8] {
        isKeyed
            ? try ingestion.identity(of: record) : Array("\(partition)@\(record.offset)".utf8)
    }

    /// Judges the candidates that have a row's identity.
    private func compare(_ row: (record: Record, partition: Int32)) throws {
        for index in indexes[try identity(row.record, row.partition)] ?? []
        where candidates[index].verdict != .obsolete {
            let own = candidates[index].record
            let isLater =
                row.partition == candidates[index].partition
                ? row.record.offset >= own.offset : row.record.timestamp > own.timestamp
            if isKeyed {
                candidates[index].verdict = isLater ? .obsolete : .due
            } else if row.record.timestamp == own.timestamp {
                candidates[index].verdict = .obsolete
            }
        }
    }

    /// The offsets that show whether the keys without a row were deleted after their candidates.
    private var unknownRanges: [Range<Int64>] {
        var starts = ingestion.committed.map(\.offset)
        var isForeign = starts.map { _ in false }
        for candidate in candidates
        where isKeyed && candidate.verdict == .absent && isInLog(candidate) {
            let index = Int(candidate.partition)
            starts[index] = min(starts[index], candidate.record.offset.rawValue)
            for other in starts.indices where other != index { isForeign[other] = true }
        }
        // The key may have moved to another partition, whose offsets show no order.
        for index in starts.indices where isForeign[index] {
            starts[index] = min(starts[index], extent.starts[index].offset)
        }
        return zip(starts, ingestion.committed).map { $0..<$1.offset }
    }

    private func isInLog(_ candidate: Candidate) -> Bool {
        candidate.record.offset.rawValue >= extent.starts[Int(candidate.partition)].offset
    }

    private func compare(logged record: Record, partition: Int32) throws {
        for index in indexes[try identity(record, partition)] ?? []
        where candidates[index].verdict != .obsolete {
            let own = candidates[index].record
            let isSamePartition = candidates[index].partition == partition
            let isLater =
                isSamePartition ? record.offset > own.offset : record.timestamp > own.timestamp
            if isSamePartition, record.offset == own.offset, record.timestamp == own.timestamp {
                candidates[index].verdict = .due
            } else if isLater, try ingestion.canWrite(record, partition: partition) {
                candidates[index].verdict = .obsolete
            }
        }
    }

    /// Commits the round. Returns false if a column must be widened first, which ends the replay.
    private func finishRound() throws -> Bool {
        var settled: [(file: DataFile, position: Int)] = []
        candidates.sort { $0.record.offset < $1.record.offset }
        for candidate in candidates {
            // Compaction removes a record only if its key has a later one.
            let isCompacted = candidate.verdict == .absent && isKeyed && isInLog(candidate)
            if candidate.verdict == .obsolete || isCompacted {
                counts.obsolete += 1
            } else if candidate.verdict == .absent, isKeyed {
                counts.unknown += 1
                continue
            } else if try ingestion.replay(candidate.record, partition: candidate.partition) {
                counts.written += 1
            } else {
                break
            }
            settled.append(candidate.location)
        }
        _ = try ingestion.commit(in: extent)
        try ingestion.errors?.remove(settled)
        candidates = []
        indexes = [:]
        bytes = 0
        return ingestion.turn == nil
    }

    private var summary: String {
        var text = "Bad records written: \(counts.written). "
        text += "Already in the table or superseded: \(counts.obsolete). Still bad: \(counts.bad)."
        guard counts.unknown > 0 else { return text }
        return text + " Kept, because the topic no longer shows whether their keys were deleted "
            + "later: \(counts.unknown)."
    }
}

extension Record {
    /// The bytes of memory that the record takes, roughly.
    var approximateSize: Int {
        headers.reduce(128 + (key?.count ?? 0) + (value?.count ?? 0)) {
            $0 + 64 + $1.key.utf8.count + ($1.value?.count ?? 0)
        }
    }
}
