package import ClientCore

/// When a source task commits its transactions: `transaction.boundary`.
package enum TransactionBoundary: Sendable, Equatable {
    /// After each batch from the source.
    case poll
    /// Commits this long after the transaction's first record, but never in the middle of a batch
    /// from the source.
    case interval(Duration)

    /// Reads the boundary from a validated config.
    package init(_ config: [String: String], worker: WorkerSettings) {
        let given = config["transaction.boundary.interval.ms"].flatMap { Int64($0) }
        let interval = given.map { Duration.milliseconds($0) } ?? worker.flushInterval
        let isInterval = config["transaction.boundary"]?.lowercased() == "interval"
        self = isInterval && interval > .zero ? .interval(interval) : .poll
    }
}

/// The records and source offsets in a source task's open transaction.
package struct SourceTransaction<
    Partition: Hashable & Sendable, Position: Sendable, Record: Sendable
>: Sendable {
    private let boundary: TransactionBoundary
    /// The records, in order.
    package var records: [Record] = []
    /// The latest offset of each source partition.
    package private(set) var positions: [(partition: Partition, position: Position)] = []
    private var places: [Partition: Int] = [:]
    /// When the transaction is due to commit, or nil while it is empty.
    package private(set) var end: ClientInstant?

    package init(_ boundary: TransactionBoundary) { self.boundary = boundary }

    /// Adds a record, whether it is produced or deliberately dropped.
    ///
    /// - Returns: its index in `records`.
    package mutating func add(
        _ record: Record, of partition: Partition, at position: Position, now: ClientInstant
    ) -> Int {
        if let place = places[partition] {
            positions[place].position = position
        } else {
            places[partition] = positions.count
            positions.append((partition, position))
        }
        if end == nil {
            switch boundary {
            case .poll: end = now
            case .interval(let interval): end = now + interval
            }
        }
        records.append(record)
        return records.count - 1
    }

    /// Returns whether the transaction should commit at the next batch boundary.
    package func isDue(_ now: ClientInstant) -> Bool { end.map { $0 <= now } ?? false }

    /// Starts a new, empty transaction.
    ///
    /// - Returns: the records of the finished one.
    package mutating func finish() -> [Record] {
        defer { self = SourceTransaction(boundary) }
        return records
    }
}
