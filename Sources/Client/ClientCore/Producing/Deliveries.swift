import KafkaWire

/// The completion callback of one record. The producer's state machine never calls it, but stores
/// it with the record and hands it back, so that the I/O layer needs no table of waiters.
public struct RecordHandler: Sendable {
    public let end: @Sendable (Result<RecordMetadata, ClientError>) -> Void

    @inlinable
    public init(_ end: @escaping @Sendable (Result<RecordMetadata, ClientError>) -> Void) {
        self.end = end
    }
}

/// The acknowledged records of one batch that have callbacks.
public struct Deliveries: Sendable {
    let topic: String
    let partition: Int32
    let base: Offset?
    let appendTime: Int64?
    let waiters: [RecordWaiter]

    /// Calls each callback with its record's metadata, in order. It must not be called while the
    /// producer's lock is held.
    public func emit() {
        for waiter in waiters {
            let metadata = RecordMetadata(
                topic: topic, partition: partition, offset: base.map { $0 + Int64(waiter.place) },
                timestamp: appendTime ?? waiter.timestamp)
            waiter.handler.end(.success(metadata))
        }
    }
}

/// A record's callback, with the record's timestamp and index in its batch.
struct RecordWaiter: Sendable {
    var handler: RecordHandler
    var timestamp: Int64
    var place: Int32
}
