import NIOCore

/// The intervals of a node's periodic tasks, with Kafka's config names and defaults. A task that
/// only has work after a change runs at its interval while changes occur, and otherwise rarely.
public struct MaintenanceIntervals: Sendable {
    /// `replica.high.watermark.checkpoint.interval.ms`
    public var highWatermarks = TimeAmount.seconds(5)
    /// Whether an idle node still writes the high watermark checkpoint, and so detects a failed log
    /// directory within `highWatermarks`. True only if that interval is set explicitly.
    var checkpointsWhileIdle = false
    /// `log.flush.offset.checkpoint.interval.ms`
    public var recoveryPoints = TimeAmount.seconds(60)
    /// `log.flush.start.offset.checkpoint.interval.ms`
    public var logStartOffsets = TimeAmount.seconds(60)
    /// `log.retention.check.interval.ms`
    public var retention = TimeAmount.minutes(5)
    /// `producer.id.expiration.check.interval.ms`, if it is set.
    var producers: TimeAmount?
    /// `log.initial.task.delay.ms`, if it is set.
    var initialDelay = TimeAmount.zero
    /// The delay before the cleaner first checks for work (`log.cleaner.backoff.ms`, which may
    /// change later).
    public var cleaning = TimeAmount.seconds(15)
    /// How often closed segments are synced with `martlet.durability=replicated`.
    public var closedSegments = TimeAmount.seconds(1)
    /// How often replica moves between log directories are advanced.
    public var moves = TimeAmount.milliseconds(50)
    /// How often files that are due for deletion are removed.
    public var deletions = TimeAmount.seconds(1)
    /// How often key and certificate files are checked for changes.
    public var certificates = TimeAmount.seconds(1)
    /// How often an idle node runs the tasks that only have work after a change.
    var idle = TimeAmount.seconds(60)
    public init() {}
}
