import KafkaProtocol
import KafkaWire

/// Queues a share consumer's acknowledgements and reports their results.
extension ShareConsumerCore {
    /// Acknowledges a delivered record. The result is an `acknowledged` output and, if the caller
    /// waits under an `id`, a `finished` output.
    package mutating func acknowledge(
        _ record: AcquiredRecord, _ outcome: DeliveryOutcome, id: UInt64?, now: ClientInstant
    ) {
        let key = record.key
        let origin = id.map(PendingAcknowledgement.Origin.waiter) ?? .enqueued
        guard let lock = locks[key], lock.acquisition == record.acquisition, now < lock.expiry
        else {
            let lost = PendingAcknowledgement(
                number: 0, partition: key.partition, offsets: key.offset...key.offset,
                outcome: outcome, origin: origin, expiry: now)
            return complete([lost], .lockLost(key.partition, key.offset))
        }
        if outcome != .renew {
            locks.remove(key)
            pace.finished(now)
        }
        enqueue(outcome, key.offset...key.offset, of: key.partition, lock, origin)
    }

    mutating func takeNumber() -> UInt64 {
        defer { nextNumber += 1 }
        return nextNumber
    }

    mutating func enqueue(
        _ outcome: DeliveryOutcome?, _ offsets: ClosedRange<Int64>, of partition: SharedPartition,
        _ lock: RecordLocks.Lock, _ origin: PendingAcknowledgement.Origin
    ) {
        let acknowledgement = PendingAcknowledgement(
            number: takeNumber(), partition: partition, offsets: offsets, outcome: outcome,
            origin: origin, expiry: lock.expiry)
        sessions[lock.broker]?.queue.append(acknowledgement)
    }

    /// Releases records that the application will not process.
    mutating func release(_ held: [(key: RecordLocks.Key, value: RecordLocks.Lock)]) {
        for (key, lock) in held {
            enqueue(.release, key.offset...key.offset, of: key.partition, lock, .consumer)
        }
    }

    /// Forgets the expired locks, and renews those that are due.
    mutating func checkLocks(_ now: ClientInstant) {
        for (key, lock) in locks.advance(now) {
            enqueue(.renew, key.offset...key.offset, of: key.partition, lock, .consumer)
        }
    }

    /// Applies a response to the acknowledgements of its request.
    ///
    /// - Parameter result: returns a partition's error code and message; `nil` if it is missing.
    mutating func settle(
        _ request: ClientShareSession.Request, at broker: BrokerID,
        _ result: (SharedPartition) -> (code: Int16, message: String?)?
    ) {
        let groups = Dictionary(grouping: request.acknowledgements, by: \.partition)
        for (partition, sent) in groups.sorted(by: { $0.key < $1.key }) {
            guard let (code, message) = result(partition) else {
                let reason = "the response has no result for acknowledgements of \(partition.name)"
                complete(sent, .malformedResponse(reason))
                continue
            }
            let error = KafkaError(code: code)
            if code == 0 {
                let duration = sessions[broker]?.lockDuration ?? .zero
                for one in sent where one.outcome == .renew {
                    let key = RecordLocks.Key(partition: partition, offset: one.offsets.lowerBound)
                    locks.renewed(key, at: request.sent, for: duration)
                }
                complete(sent, nil)
            } else if error == .invalidRecordState, Set(sent.map(\.expiry)).count > 1 {
                retryIsolated(sent, at: broker)
            } else {
                if error.endsLeadership {
                    loseLocks(of: partition, at: broker)
                    network.refresh.request()
                }
                complete(sent, .broker(error, message: message))
            }
        }
    }

    /// Queues acknowledgements again, so that an expired lock does not fail those of later locks.
    private mutating func retryIsolated(_ sent: [PendingAcknowledgement], at broker: BrokerID) {
        for var one in sent {
            one.isIsolated = true
            sessions[broker]?.queue.append(one)
        }
        sessions[broker]?.queue.sort { $0.number < $1.number }
    }

    /// Reports the result of acknowledgements.
    mutating func complete(_ acknowledgements: [PendingAcknowledgement], _ error: ClientError?) {
        var results: [AcknowledgementResult] = []
        var unrenewed: [TopicPartition] = []
        var waiters: [UInt64] = []
        for one in acknowledgements {
            let name = one.partition.name
            guard one.origin != .consumer, let outcome = one.outcome else {
                if one.outcome == .renew, !unrenewed.contains(name) { unrenewed.append(name) }
                continue
            }
            if case .waiter(let id) = one.origin {
                waiters.append(id)
            } else {
                unreportedFailure = unreportedFailure ?? error
            }
            let index = results.lastIndex { $0.partition == name } ?? results.count
            if index == results.count {
                results.append(.init(partition: name, records: [], error: error))
            }
            results[index].records.append((Offset(one.offsets.lowerBound), outcome))
        }
        outputs += results.map { .acknowledged($0) }
        outputs += waiters.map { .finished($0, error) }
        if let error { outputs += unrenewed.map { .renewalFailed($0, error) } }
    }
}

extension ClientError {
    /// Returns the error for an acknowledgement of a record that the consumer no longer holds.
    static func lockLost(_ partition: SharedPartition, _ offset: Int64) -> ClientError {
        .broker(
            .invalidRecordState,
            message: "the consumer no longer holds offset \(offset) of \(partition.name): its lock "
                + "has expired, or its share session or leader has changed")
    }
}
