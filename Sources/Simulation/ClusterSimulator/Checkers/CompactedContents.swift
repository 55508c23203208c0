import KafkaRecords
import KafkaWire

/// What a `read_committed` reader ends up with in a compacted log, whatever its cleaner has done.
struct CompactedContents {
    private let isReadable: Bool
    private let values: [[UInt8]: [UInt8]]
    /// The producers whose transactions have records but no marker.
    private var open: Set<ProducerID> = []

    /// Reads a log's batches; `nil` stands for a log that could not be read.
    init(_ bytes: [UInt8]?) {
        let batches = DecodedBatch.intact(in: bytes ?? [])
        isReadable = batches.reduce(0) { $0 + $1.header.sizeInBytes } == bytes?.count
        values = DecodedBatch.lastValues(of: batches)
        for batch in batches where batch.header.isTransactional && !batch.records.isEmpty {
            if batch.header.isControl {
                open.remove(batch.header.producerID)
            } else {
                open.insert(batch.header.producerID)
            }
        }
    }

    /// Describes the first difference; `nil` if there is none.
    func difference(from other: Self) -> String? {
        guard isReadable, other.isReadable else { return "a log is unreadable" }
        guard open == other.open else {
            return "the transactions of \(open.sorted()) and of \(other.open.sorted()) are open"
        }
        let key = Set(values.keys).union(other.values.keys)
            .filter { values[$0] != other.values[$0] }
            .min { $0.lexicographicallyPrecedes($1) }
        return key.map {
            "key \($0) has values of \(values[$0]?.count ?? -1) and "
                + "\(other.values[$0]?.count ?? -1) bytes"
        }
    }
}
