public import KafkaWire

/// Why a log could not be opened, read or changed.
public enum LogError: Error, Sendable, Equatable {
    /// The requested offset is outside the log, which spans `start` to `end` (exclusive).
    case offsetOutOfRange(requested: Offset, start: Offset, end: Offset)
    /// A file system call failed. A failed write or sync also marks the log as failed.
    case io(FileError)
    /// The data on disk is corrupt and cannot be recovered.
    case corrupt(String)
    /// The log in this directory has a `JournalMark` that no replay has removed.
    case separatedFromJournal(String)
    /// An earlier write or sync failed. The log rejects reads and writes until it is reopened.
    case failed(FileError)
}

extension LogError {
    /// Converts the failure to read one of a partition's checkpoint files.
    init(_ error: LogDirectoryError) {
        if case .io(let cause) = error {
            self = .io(cause)
        } else {
            self = .corrupt(error.description)
        }
    }
}

extension LogError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .offsetOutOfRange(let requested, let start, let end):
            "offset \(requested) is out of range; the log spans \(start) to \(end)"
        case .io(let error): error.description
        case .corrupt(let reason): "the log is corrupt: \(reason)"
        case .separatedFromJournal(let directory):
            "\(directory) was copied or moved without the journal that has its newest records"
        case .failed(let error): "the log is unusable after an earlier I/O error: \(error)"
        }
    }
}
