public import KafkaWire

/// The broker's `log.cleaner.*` settings that apply to one cleaning pass.
public struct CleanerSettings: Sendable, Equatable {
    /// The size of the offset map in bytes: `log.cleaner.dedupe.buffer.size` divided by
    /// `log.cleaner.threads`.
    public var dedupeBufferBytes = 134_217_728
    /// `log.cleaner.io.buffer.load.factor`: the fraction of the offset map that may be used.
    public var dedupeBufferLoadFactor = 0.9
    /// `log.cleaner.io.buffer.size` divided by `log.cleaner.threads`: bytes read in one step. A
    /// larger batch is read as a whole.
    public var ioBufferBytes = 524_288

    /// Creates Kafka's default settings for one thread.
    public init() {}
}

/// Why a log could not be cleaned.
public enum CleanerError: Error, Sendable, Equatable {
    /// The disk failed. The caller must take the log directory offline.
    case io(FileError)
    /// A segment contains an invalid batch. The log is skipped until an operator intervenes
    /// (`CleaningSchedule.markUncleanable`).
    case corrupt(path: String, reason: String)
    /// The log was truncated, deleted or moved during the pass. Nothing was changed; retry later.
    case superseded
}

/// The result of one cleaning pass.
public struct CleaningResult: Sendable, Equatable {
    /// The first offset that is not cleaned: the new entry in `cleaner-offset-checkpoint`.
    public var endOffset: Offset
}
