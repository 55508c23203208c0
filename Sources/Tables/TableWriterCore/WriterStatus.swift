import Iceberg
import IcebergOperations
import KafkaText

/// What a topic's writer reports. It is never a source of positions.
package struct WriterStatus: Equatable, Sendable {
    /// What the writer is doing.
    package enum State: String, Sendable {
        /// The table has not been opened yet.
        case starting
        case running
        /// A successor is being filled. Readers see the table as it was.
        case rebuilding
        /// The catalog, the store, the registry or a broker failed. The writer retries.
        case retrying
        /// An operator must act. The writer checks periodically, and resumes by itself.
        case stopped
    }

    package var state = State.starting
    /// The table's name with its namespace.
    package var table: String
    /// The reason for `retrying` or `stopped`, with the remedy. While `running`, a warning.
    package var error: String?
    /// Why maintenance is failing. Commits continue.
    package var maintenanceError: String?
    /// Why the rows may differ from the records, although the table continues.
    package var doubt: String?
    /// The table's offsets, by partition; the log start before the first commit.
    package var committed: [LogPosition] = []
    /// The number of offsets after `committed`, as of the last query of the log.
    package var lag: Int64 = 0
    /// The time of the last commit of offsets, in milliseconds since 1970.
    package var lastCommitMs: Int64?
    /// The commits of offsets since the writer was created.
    package var commits: Int64 = 0
    /// The records that those commits covered.
    package var records: Int64 = 0
    /// The rows of the error table, including those of earlier writers; 0 until it is opened.
    package var badRecords: Int64 = 0

    /// The rows that were written with a value in `_kafka_overflow`, and the last one's field.
    package var overflowRows: Int64 = 0
    package var overflowField: String?
    /// The connector that copies the table, and the ways in which the table can differ from it.
    package var connector: String?
    package var caveats: [String] = []
    /// The last request that has ended.
    package var request: Request?

    /// The end of a `TableRequest`.
    package struct Request: Equatable, Sendable {
        package let id: Int64
        package let isRefused: Bool
        package let result: String
    }

    /// Creates the status of a writer that has not opened its table.
    package init(table: String) { self.table = table }
}

/// A line for the log.
package struct WriterNotice: Equatable, Sendable {
    package let text: String
    /// Whether it describes a session's first bad record.
    package var isBadRecord = false
}

/// An error, classified by what the writer does next.
struct WriterFailure: Error, CustomStringConvertible {
    /// The classes of errors.
    enum Kind {
        /// Retry with the same batch if it is intact.
        case wait
        /// Drop the batch, and open the table again.
        case reopen
        /// Like `reopen`, but routine: another writer or engine has changed the table.
        case outdated
        /// Drop the batch, and wait for an operator.
        case stop
        /// Like `stop`, and release the key index.
        case memory
    }

    let kind: Kind
    let description: String

    init(_ kind: Kind, _ description: String) {
        self.kind = kind
        self.description = description
    }

    /// Classifies any error of the catalog, the store or the log.
    init(_ error: any Error) {
        switch error {
        case let error as WriterFailure: self = error
        case let error as StaleChange: self.init(.outdated, error.description)
        case let error as DataError: self.init(.stop, error.description)
        case let error as TableFileError:
            self.init(error.kind == .missing ? .reopen : .wait, error.description)
        case let error as CatalogError:
            switch error.kind {
            case .rejected: self.init(.stop, error.description)
            case .notFound: self.init(.reopen, error.description)
            case .alreadyExists: self.init(.outdated, error.description)
            case .conflict, .unavailable, .unknownOutcome: self.init(.wait, error.description)
            }
        default: self.init(.wait, "\(error)")
        }
    }
}
