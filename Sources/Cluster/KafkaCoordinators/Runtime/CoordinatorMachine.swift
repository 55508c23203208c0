public import KafkaProtocol
public import KafkaWire

/// A coordinator's state machine for one partition of its topic.
///
/// An operation generates records, passes them to `write`, and responds through the outbox.
/// Persistent state changes only by replaying records, with the same code during a load and after
/// an operation. Soft state, such as pending requests and timers, is kept alongside and does not
/// survive a load.
///
/// A failed append does not roll the state back. Instead, the shard drops the machine and loads a
/// new one from the log (ADR 4).
public protocol CoordinatorMachine: AnyObject, SendableMetatype {
    associatedtype Record: CoordinatorRecord
    /// An external action to perform once the preceding records are committed.
    associatedtype Command: Sendable

    var outbox: CoordinatorOutbox<Record, Command> { get set }

    /// Applies the record at `offset`. A transactional record takes effect when its transaction
    /// commits.
    func replay(_ record: Record, at offset: Offset, by writer: RecordWriter)

    /// Applies a transaction marker.
    func replay(_ marker: CoordinatorMarker)

    /// Called once the log has been replayed. Starts the timers.
    func loaded(_ now: ClockReading)

    /// Called when the partition moves or its log fails. Fails all pending requests with `error`.
    func unload(_ error: KafkaError)

    /// Runs the timers that are due, for one `WorkBudget`. If work remains, `nextDeadline` stays
    /// due.
    ///
    /// - Parameter expiryMs: the time since 1970 by which stored state expires. It differs from
    ///   `now.wallMs` if the node does not trust its wall clock.
    func timersDue(_ now: ClockReading, expiryMs: Int64)

    /// When `timersDue` is to be called next, in monotonic milliseconds.
    var nextDeadline: Int64? { get }
}

extension CoordinatorMachine {
    /// Appends records as one batch and replays them.
    ///
    /// The coordinator's own records are replayed immediately, so that the operation can build on
    /// them. A producer's records are replayed once the log has accepted them. If the log rejects
    /// the producer's epoch, the next response is replaced by that error.
    public func write(_ records: [Record], as writer: RecordWriter = .coordinator) {
        var offset = outbox.nextOffset
        outbox.append(records, as: writer)
        guard writer == .coordinator else { return }
        for record in records {
            replay(record, at: offset, by: writer)
            offset = offset + 1
        }
    }

    /// Appends a transaction marker, and replays it once the log has accepted it.
    public func write(_ marker: CoordinatorMarker) { outbox.append(marker) }
}
