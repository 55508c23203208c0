/// The part of a `TopicTableWriter` that lasts from one opening of its table to the next.
final class WriterSession {
    /// The relation between the shell's consumer and the batch's positions.
    enum Consumer {
        /// Its next records are those at the positions.
        case positioned
        /// It must seek to the positions.
        case displaced
        /// The log may no longer have the positions. It must be checked before the seek.
        case suspect
    }

    /// The cause of a transition of `consumer`.
    enum Event {
        /// The shell has taken the positions for a seek.
        case moved
        /// A record was not taken, or the topic has gained partitions.
        case displaced
        /// The consumer has found an offset out of range, a truncation or another topic ID.
        case suspected
        /// The log has been compared with the positions.
        case checked
    }

    let ingestion: Ingestion
    private(set) var consumer = Consumer.displaced
    /// The end offsets at the opening, until they are committed. Reaching them commits at once,
    /// whatever the interval.
    var backlog: TopicExtent?
    /// The longest time in ms without a commit, until the table has caught up.
    var absenceMs: Int64?
    /// Whether offsets that compaction has removed were found harmless.
    var hasPassedCompacted = false
    var hasReportedBadRecord = false
    /// The start of a snapshot without markers, and the topic's extent once that was complete.
    var snapshotEnd: (start: Int64, extent: TopicExtent)?
    /// The deadlines of the periodic work, on the environment's `uptime`.
    var maintainAt: Int64
    var checkAt: Int64
    var reloadAt: Int64
    var commitAt: Int64

    init(
        _ ingestion: Ingestion, backlog: TopicExtent?, maintainAt: Int64, checkAt: Int64,
        reloadAt: Int64, commitAt: Int64
    ) {
        self.ingestion = ingestion
        self.backlog = backlog
        self.maintainAt = maintainAt
        self.checkAt = checkAt
        self.reloadAt = reloadAt
        self.commitAt = commitAt
    }

    /// Changes `consumer`.
    func apply(_ event: Event) {
        switch (consumer, event) {
        case (_, .suspected): consumer = .suspect
        case (.suspect, .checked), (.positioned, .displaced): consumer = .displaced
        case (.displaced, .moved): consumer = .positioned
        case (_, .moved): preconditionFailure("only a displaced consumer may seek")
        case (_, .displaced), (_, .checked): break
        }
    }
}
