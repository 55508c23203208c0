public import ClientCore
import KafkaWire
import Synchronization

/// One delivery of a record to a member of a share group. It has the properties of its `record`,
/// such as `key`, `value` and `headers`.
///
/// A delivery is finished by one call of `accept`, `release` or `reject`. These return when the
/// broker has stored the outcome, and throw if it may not have: `broker` with `invalidRecordState`
/// if the lock has expired, or the error that ended the share session or the leadership. The record
/// may then be delivered again.
@dynamicMemberLookup
public final class ShareDelivery: Sendable {
    private let acquired: AcquiredRecord
    private let runner: ShareConsumerRunner
    private let isFinished = Atomic(false)

    init(_ acquired: AcquiredRecord, _ runner: ShareConsumerRunner) {
        self.acquired = acquired
        self.runner = runner
    }

    /// The record.
    public var record: ConsumerRecord { acquired.record }
    /// How often the group has acquired the record, including this time.
    public var deliveryCount: Int { acquired.deliveryCount }
    /// Returns a property of the record.
    public subscript<Value>(dynamicMember path: KeyPath<ConsumerRecord, Value>) -> Value {
        acquired.record[keyPath: path]
    }

    /// Reports that the record was processed. It is not delivered again.
    public func accept() async throws(ClientError) { try await acknowledge(.accept) }

    /// Returns the record to the queue. At the group's delivery limit, it is rejected instead.
    public func release() async throws(ClientError) { try await acknowledge(.release) }

    /// Reports that the record cannot be processed. It is not delivered again, and goes to the
    /// group's dead-letter topic if there is one.
    public func reject() async throws(ClientError) { try await acknowledge(.reject) }

    /// Restarts the record's lock (KIP-1222). The delivery must still be finished.
    public func renew() async throws(ClientError) { try await acknowledge(.renew) }

    /// Sends an outcome without waiting for the broker. The result is reported to
    /// ``ShareConsumer/onAcknowledgement(_:)``, and a failure is also thrown by
    /// ``ShareConsumer/flush()``.
    ///
    /// - Throws: `invalidState` if the delivery is already finished.
    public func enqueue(_ outcome: DeliveryOutcome) throws(ClientError) {
        guard enqueueUnlessFinished(outcome) else { throw alreadyFinished }
    }

    /// Enqueues an outcome. Returns `false` if the delivery is already finished.
    @discardableResult
    func enqueueUnlessFinished(_ outcome: DeliveryOutcome) -> Bool {
        guard begin(outcome) else { return false }
        runner.loop.enter { core, now in
            core.acknowledge(acquired, outcome, id: nil, now: now)
            return ((), core.hasWork(now: now))
        }
        return true
    }

    private func acknowledge(_ outcome: DeliveryOutcome) async throws(ClientError) {
        guard begin(outcome) else { throw alreadyFinished }
        let acquired = acquired
        try await runner.call { core, id, now in
            core.acknowledge(acquired, outcome, id: id, now: now)
        }
    }

    /// Marks the delivery as finished unless `outcome` is a renewal. Returns `false` if it was.
    private func begin(_ outcome: DeliveryOutcome) -> Bool {
        guard outcome != .renew else { return !isFinished.load(ordering: .relaxed) }
        return !isFinished.exchange(true, ordering: .relaxed)
    }

    private var alreadyFinished: ClientError {
        .invalidState(
            "the delivery of offset \(record.offset) of \(record.topic)-\(record.partition) was "
                + "already accepted, released or rejected")
    }
}
