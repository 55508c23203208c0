import KafkaRecords
import KafkaText
import KafkaWire
import ToolSupport

/// Prints a directory's records as JSON lines, which extend the REST proxy's v3 record format.
struct RecordExport {
    /// Whether to print only the fields and the records that should be produced again.
    let isForREST: Bool
    /// Whether those records include transactions without a marker.
    let includesUnknown: Bool
    let console: Console

    /// Reports damage and continues. Throws if a file cannot be opened or the output fails.
    func run(_ directory: SetAsideDirectory, _ report: DamageReport) throws {
        let segments = try directory.segments()
        var transactions = try TransactionOutcomes(segments)
        var omitted: [TransactionOutcomes.Outcome: Int] = [:]
        var last: Offset?
        try SplitTransactions(directory, console).forEach(report) { header, records in
            for record in records { write(record, header, directory.partition, .committed) }
        }
        for segment in segments {
            var scan = try SegmentSalvage(segment)
            transactions.startFile()
            while console.isOpen, let part = scan.next() {
                let outcome = transactions.advance(over: part)
                if let problem = Self.problem(part, after: last) {
                    report.add(segment.path, problem)
                }
                guard case .batch(let header, let records) = part else { continue }
                last = header.lastOffset
                if let outcome, omits(outcome) {
                    omitted[outcome, default: 0] += records.count
                } else if !header.isControl {
                    for record in records { write(record, header, directory.partition, outcome) }
                }
            }
        }
        try finish(directory, omitted)
    }

    private func omits(_ outcome: TransactionOutcomes.Outcome) -> Bool {
        isForREST && (outcome == .aborted || outcome == .unknown && !includesUnknown)
    }

    private static func problem(_ part: SegmentSalvage.Part, after last: Offset?) -> String? {
        switch part {
        case .damage(let range, let reason):
            let previous = last.map { ", after offset \($0)" } ?? ""
            return "skipped \(range.count) bytes at position \(range.lowerBound)\(previous): "
                + reason
        case .batch(let header, _):
            // The CRC does not cover the base offset.
            guard let last, header.baseOffset <= last else { return nil }
            return "offsets are out of order: offset \(header.baseOffset) follows offset \(last)"
        }
    }

    private func finish(
        _ directory: SetAsideDirectory, _ omitted: [TransactionOutcomes.Outcome: Int]
    ) throws {
        console.flush()
        guard console.isOpen else {
            throw Failure(
                "The export of \(directory.path) is incomplete: standard output cannot be written.",
                remedy: "Check the free space or the program that reads it, and export again.")
        }
        if let count = omitted[.aborted] {
            console.error("\(directory.path): omitted \(count) records of aborted transactions")
        }
        if let count = omitted[.unknown] {
            console.error(
                "\(directory.path): omitted \(count) records of transactions without a marker; "
                    + "--include-unknown exports them")
        }
    }

    private func write(
        _ record: Record, _ batch: RecordBatchHeader, _ partition: TopicPartition,
        _ outcome: TransactionOutcomes.Outcome?
    ) {
        var fields: [(String, JSONValue)] = []
        if !isForREST {
            fields.append(("topic", .string(partition.topic)))
            fields.append(("offset", .integer(record.offset.rawValue)))
            fields.append(("leader_epoch", .integer(batch.partitionLeaderEpoch.rawValue)))
            if let outcome {
                fields.append(("producer_id", .integer(batch.producerID.rawValue)))
                fields.append(("transaction", .string(outcome.rawValue)))
            }
        }
        fields.append(("partition_id", .integer(partition.partition)))
        if !isForREST || record.timestamp >= 0 {
            fields.append(("timestamp", .integer(record.timestamp)))
        }
        fields.append(("key", Self.data(record.key)))
        fields.append(("value", Self.data(record.value)))
        let headers = record.headers.map { header -> JSONValue in
            let value: JSONValue = header.value.map { .string(Base64.encode($0)) } ?? .null
            return .members(["name": .string(header.key), "value": value])
        }
        fields.append(("headers", .array(headers)))
        console.write(JSONValue.object(JSONObject(fields)).bytes)
        console.print()
    }

    private static func data(_ bytes: [UInt8]?) -> JSONValue {
        guard let bytes else { return .null }
        let text = String(validating: bytes, as: UTF8.self)
        return .members([
            "type": .string(text == nil ? "BINARY" : "STRING"),
            "data": .string(text ?? Base64.encode(bytes)),
        ])
    }
}
