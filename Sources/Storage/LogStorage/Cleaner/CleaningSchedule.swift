import KafkaWire

/// Tracks which logs are being cleaned or are paused, and selects the next log to clean.
///
/// A log is idle, being cleaned, or paused. If a stop is requested during cleaning, the log becomes
/// paused when its cleaner calls `finish`. The owner synchronizes access to this value; cleaner
/// threads check it between steps.
public struct CleaningSchedule: Sendable {
    private enum State: Sendable, Equatable {
        case cleaning
        /// A stop was requested during cleaning. Once the cleaner finishes, the log stays paused
        /// until `pauses` calls of `resume`.
        case stopping(pauses: Int)
        case paused(Int)
    }

    private var states: [TopicPartition: State] = [:]
    private var uncleanable: [TopicPartition: String] = [:]

    public init() {}

    /// A log that could be cleaned.
    public struct Candidate: Sendable {
        public var topicPartition: TopicPartition
        public var range: CleanableRange
        /// `min.cleanable.dirty.ratio` of its topic.
        public var minCleanableDirtyRatio: Double

        public init(
            topicPartition: TopicPartition, range: CleanableRange, minCleanableDirtyRatio: Double
        ) {
            self.topicPartition = topicPartition
            self.range = range
            self.minCleanableDirtyRatio = minCleanableDirtyRatio
        }
    }

    /// Returns whether the log is eligible for cleaning: it is idle and not marked uncleanable.
    public func isIdle(_ partition: TopicPartition) -> Bool {
        states[partition] == nil && uncleanable[partition] == nil
    }

    /// Returns the dirtiest log that is due, and marks it as being cleaned until `finish`.
    public mutating func begin(_ candidates: [Candidate]) -> Candidate? {
        let due = candidates.filter {
            isIdle($0.topicPartition)
                && $0.range.isDue(minCleanableDirtyRatio: $0.minCleanableDirtyRatio)
        }
        // Break ties by name, so that the order of the candidates does not matter.
        let chosen = due.min {
            ($1.range.dirtyRatio, $0.topicPartition) < ($0.range.dirtyRatio, $1.topicPartition)
        }
        if let chosen { states[chosen.topicPartition] = .cleaning }
        return chosen
    }

    /// Returns whether the cleaner of this log must abort its work.
    public func isStopping(_ partition: TopicPartition) -> Bool {
        guard case .stopping = states[partition] else { return false }
        return true
    }

    /// Records that the cleaner has completed or aborted its work on the log.
    ///
    /// Returns true if the result is valid and the checkpoint should advance, or false if a stop
    /// was requested.
    @discardableResult
    public mutating func finish(_ partition: TopicPartition) -> Bool {
        switch states[partition] {
        case .cleaning:
            states[partition] = nil
            return true
        case .stopping(let pauses):
            states[partition] = pauses == 0 ? nil : .paused(pauses)
            return false
        case .paused, nil:
            preconditionFailure("\(partition) is not being cleaned")
        }
    }

    /// Pauses cleaning of the log until a matching call of `resume`. Used for truncation, deletion
    /// and moves.
    ///
    /// Returns true if the log is now paused, or false if a cleaner must call `finish` first.
    @discardableResult
    public mutating func pause(_ partition: TopicPartition) -> Bool {
        switch states[partition] {
        case nil: states[partition] = .paused(1)
        case .paused(let count): states[partition] = .paused(count + 1)
        case .cleaning: states[partition] = .stopping(pauses: 1)
        case .stopping(let pauses): states[partition] = .stopping(pauses: pauses + 1)
        }
        return !isStopping(partition)
    }

    /// Reverts one call of `pause`.
    public mutating func resume(_ partition: TopicPartition) {
        switch states[partition] {
        case .paused(let count): states[partition] = count == 1 ? nil : .paused(count - 1)
        case .stopping(let pauses) where pauses > 0:
            states[partition] = .stopping(pauses: pauses - 1)
        case .stopping, .cleaning, nil:
            preconditionFailure("\(partition) is not paused")
        }
    }

    // MARK: Uncleanable logs

    /// Excludes the log from cleaning after a permanent failure.
    public mutating func markUncleanable(_ partition: TopicPartition, reason: String) {
        uncleanable[partition] = reason
    }
    /// The logs marked uncleanable, with the reason, sorted by partition.
    public var uncleanableLogs: [(partition: TopicPartition, reason: String)] {
        uncleanable.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }
    /// Clears the uncleanable mark of a removed log, so that a new log with the same name is
    /// unaffected.
    public mutating func forget(_ partition: TopicPartition) { uncleanable[partition] = nil }
}
