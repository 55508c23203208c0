public import KafkaProtocol

/// An error code for a client, with a message that states the cause.
public struct ShareError: Error, Equatable, Sendable {
    /// The error code.
    public var code: KafkaError
    /// The cause; `nil` if the code's standard message is sufficient.
    public var message: String?

    /// Creates an error.
    public init(_ code: KafkaError, _ message: String? = nil) {
        self.code = code
        self.message = message
    }
}

/// A member's verdict on consecutive records.
public struct Acknowledgement: Equatable, Sendable {
    /// The acknowledgement types, with their values on the wire.
    public enum Kind: Int8, CaseIterable, Sendable {
        /// The client found no record at the offset.
        case gap = 0
        case accept
        case release
        case reject
        /// Restarts the lock (KIP-1222).
        case renew
    }

    /// The acknowledged offsets.
    public var offsets: Range<Int64>
    /// The verdict.
    public var kind: Kind

    /// Creates an acknowledgement.
    public init(_ offsets: Range<Int64>, _ kind: Kind) {
        self.offsets = offsets
        self.kind = kind
    }
}

/// The validated acknowledgements of one partition in one request, which succeed or fail together.
public struct Acknowledgements: Equatable, Sendable {
    /// The acknowledgements in offset order. Adjacent offsets of one batch and kind are joined.
    public private(set) var items: [Acknowledgement] = []
    /// The offsets of each batch of the request. Kafka checks each against the end offset before it
    /// checks the batch's records.
    private(set) var batches: [Range<Int64>] = []

    /// Creates an empty list.
    public init() {}

    /// Appends a batch of the request, which has one type for all offsets or one for each.
    ///
    /// - Parameter allowsRenewal: whether the request has `IsRenewAck` set.
    /// - Throws: INVALID_REQUEST if the batch is malformed or starts before the previous one ends.
    public mutating func append(
        first: Int64, last: Int64, types: [Int8], allowsRenewal: Bool
    ) throws(ShareError) {
        func invalid(_ problem: String) -> ShareError {
            ShareError(.invalidRequest, "The acknowledgement of \(first) to \(last) \(problem).")
        }
        guard first <= last, last < .max, first >= (batches.last?.upperBound ?? 0) - 1,
            first >= 0 || last < .max - 1
        else { throw invalid("is not in ascending order") }
        guard types.count == 1 || Int64(types.count) == last - first + 1 else {
            throw invalid("has \(types.count) types; expected one, or one for each offset")
        }
        var start = first
        for (index, type) in types.enumerated()
        where index + 1 == types.count || types[index + 1] != type {
            guard let kind = Acknowledgement.Kind(rawValue: type) else {
                throw invalid("has the unknown type \(type)")
            }
            guard kind != .renew || allowsRenewal else {
                throw invalid("renews a lock, which requires IsRenewAck and version 2")
            }
            let end = index + 1 == types.count ? last + 1 : first + Int64(index) + 1
            items.append(Acknowledgement(start..<end, kind))
            start = end
        }
        batches.append(first..<last + 1)
    }

    /// Checks that `member` holds all acknowledged records. Offsets below the start offset are
    /// finished, and any member may acknowledge them again.
    func check(
        against window: RecordWindow, member: ShareMemberID, allowsRenewal: Bool
    ) throws(ShareError) {
        var next = 0
        var acknowledgedEnd = Int64.min
        for batch in batches {
            if batch.upperBound > window.endOffset, window.endOffset > window.startOffset {
                throw ShareError(
                    .invalidRequest,
                    "Offset \(batch.upperBound - 1) is beyond the last acquired offset, "
                        + "\(window.endOffset - 1).")
            }
            repeat {
                let item = items[next]
                next += 1
                let offsets = item.offsets.clamped(to: window.startOffset..<Int64.max)
                guard !offsets.isEmpty else { continue }
                guard offsets.lowerBound >= acknowledgedEnd, window.isHeld(offsets, by: member)
                else {
                    throw ShareError(
                        .invalidRecordState,
                        "The member does not hold all of the offsets \(offsets.lowerBound) to "
                            + "\(offsets.upperBound - 1). Their locks may have expired.")
                }
                guard item.kind != .renew || allowsRenewal else {
                    throw ShareError(
                        .invalidRecordState,
                        "Locks cannot be renewed: share.renew.acknowledge.enable is false.")
                }
                if item.kind != .renew { acknowledgedEnd = offsets.upperBound }
            } while items[next - 1].offsets.upperBound < batch.upperBound
        }
    }
}
