public import KafkaWire

/// What a share consumer reports to the broker about a delivery. The raw value is the protocol's
/// acknowledge type.
public enum DeliveryOutcome: Int8, Sendable, CaseIterable {
    /// The record was processed, and is not delivered again.
    case accept = 1
    /// The record is delivered again, unless it has reached the group's delivery limit.
    case release = 2
    /// The record cannot be processed. It goes to the group's dead-letter topic, if there is one.
    case reject = 3
    /// The record is still being processed, and its lock starts again (KIP-1222).
    case renew = 4
}

/// The result of acknowledgements for one partition, which succeed or fail together.
public struct AcknowledgementResult: Sendable {
    /// The partition of the records.
    public var partition: TopicPartition
    /// The acknowledged records.
    public var records: [(offset: Offset, outcome: DeliveryOutcome)]
    /// Why the acknowledgements failed; `nil` if the broker has stored them. After a failure, the
    /// records may be delivered again.
    public var error: ClientError?
}

/// A partition as share requests name it, with its topic's name for the application.
struct SharedPartition: Hashable, Comparable, Sendable {
    var topicID: KafkaUUID
    var name: TopicPartition

    var index: Int32 { name.partition }

    static func == (a: Self, b: Self) -> Bool { a.topicID == b.topicID && a.index == b.index }
    static func < (a: Self, b: Self) -> Bool { (a.topicID, a.index) < (b.topicID, b.index) }
    func hash(into hasher: inout Hasher) { hasher.combine(topicID.low &+ UInt64(index.magnitude)) }
}

/// An acknowledgement that is queued or in flight.
struct PendingAcknowledgement {
    /// Who needs the result.
    enum Origin: Equatable {
        /// The consumer itself: gaps, automatic renewals and releases.
        case consumer
        /// The application, which waits under this id.
        case waiter(UInt64)
        /// The application, which does not wait.
        case enqueued
    }

    /// Which acknowledgements may share a request. A broker rejects all of a partition's
    /// acknowledgements if one is invalid.
    struct Compatibility: Equatable {
        var isRenewal: Bool
        var isolatedExpiry: ClientInstant?
    }

    /// The position in the order in which the consumer's acknowledgements were queued.
    var number: UInt64
    var partition: SharedPartition
    var offsets: ClosedRange<Int64>
    /// `nil` for a gap: acquired offsets that have no record.
    var outcome: DeliveryOutcome?
    var origin: Origin
    /// When the records' lock expires.
    var expiry: ClientInstant
    /// Whether it is being retried only with acknowledgements whose locks expire at the same time.
    var isIsolated = false

    var compatibility: Compatibility {
        Compatibility(isRenewal: outcome == .renew, isolatedExpiry: isIsolated ? expiry : nil)
    }
}

/// Consecutive offsets with one acknowledge type.
struct AcknowledgedRange: Equatable {
    var first: Int64
    var last: Int64
    var type: Int8

    /// Returns each partition's ranges in ascending order, with neighbors of one type joined. An
    /// offset that occurs twice is sent once.
    static func byPartition(
        _ acknowledgements: [PendingAcknowledgement]
    ) -> [SharedPartition: [AcknowledgedRange]] {
        Dictionary(grouping: acknowledgements, by: \.partition).mapValues { all in
            var ranges: [AcknowledgedRange] = []
            for one in all.sorted(by: { $0.offsets.lowerBound < $1.offsets.lowerBound }) {
                let covered = ranges.last?.last ?? -1
                guard one.offsets.upperBound > covered else { continue }
                let first = max(one.offsets.lowerBound, covered + 1)
                let type = one.outcome?.rawValue ?? 0
                if ranges.last?.type == type, first == covered + 1 {
                    ranges[ranges.count - 1].last = one.offsets.upperBound
                } else {
                    ranges.append(.init(first: first, last: one.offsets.upperBound, type: type))
                }
            }
            return ranges
        }
    }
}
