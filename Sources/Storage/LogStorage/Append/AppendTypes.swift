public import KafkaProtocol
public import KafkaRecords
public import KafkaWire

/// The source of an append, which determines how much is validated.
public enum AppendOrigin: Sendable, Equatable {
    /// A produce request, to which all validation applies.
    case client
    /// A coordinator of this node. Producer epochs are validated but sequence numbers are not, and
    /// control batches are allowed.
    case coordinator
}

/// The result of an append.
public struct AppendInfo: Sendable, Equatable {
    /// The offset of the first record; for a duplicate, that of the original.
    public var baseOffset: Offset
    public var lastOffset: Offset
    /// The broker's timestamp for the records, in milliseconds since the epoch; -1 if the topic
    /// uses `CreateTime`.
    public var logAppendTime: Int64
    /// Whether the batch duplicates an earlier one, in which case nothing was written.
    public var isDuplicate: Bool
    /// Whether the append rolled a new segment.
    public var rolled: Bool

    public init(
        baseOffset: Offset, lastOffset: Offset, logAppendTime: Int64 = -1,
        isDuplicate: Bool = false, rolled: Bool = false
    ) {
        self.baseOffset = baseOffset
        self.lastOffset = lastOffset
        self.logAppendTime = logAppendTime
        self.isDuplicate = isDuplicate
        self.rolled = rolled
    }
}

/// The reason an append failed.
public enum AppendError: Error, Sendable, Equatable {
    /// The batch was rejected, with the error code for the client and a message.
    case kafka(KafkaError, String)
    /// The batch was rejected because some of its records are invalid.
    case invalidRecords(KafkaError, [RecordRejection])
    /// The disk failed.
    case io(FileError)
}

extension AppendError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .kafka(let error, let message): "\(error.name): \(message)"
        case .invalidRecords(let error, let records):
            "\(error.name): \(records.count) records in the batch failed validation"
        case .io(let error): error.description
        }
    }
}

extension LogError {
    /// The error code to return to the client.
    public var kafkaError: KafkaError {
        switch self {
        case .offsetOutOfRange: .offsetOutOfRange
        case .io, .failed: .kafkaStorageError
        case .corrupt, .separatedFromJournal: .corruptMessage
        }
    }
}
