import KafkaRecords
import KafkaWire
import NodeStatus

/// One delivery of a record to a share worker, and what became of it. Times are virtual, in ns.
///
/// The acquisition happened between `sentAt` and `receivedAt`. A deposed leader keeps delivering
/// until it learns of the change, so most rules compare only deliveries of known leader epochs.
final class ShareDelivery {
    /// An acknowledgement type.
    enum Verdict: Int8 { case gap, accept, release, reject, renew }

    let member: String
    /// The record's value, or `nil` if the response had no record at the offset.
    let id: RecordID?
    let count: Int16
    let sentAt: Int64
    let receivedAt: Int64
    /// The bounds of the leader epoch in which the record was acquired.
    let epochs: ClosedRange<Int32>
    /// The time before which the lock cannot expire.
    var lockedUntil: Int64
    /// The time up to which the member is known to have held the record.
    var heldUntil: Int64 = 0
    /// The acknowledgement that the worker sent, and when.
    var verdict: (type: Verdict, sentAt: Int64)?
    /// When the acknowledgement succeeded, and an upper bound of the leader epoch in which it did.
    var commit: (at: Int64, epoch: Int32)?

    init(
        member: String, id: RecordID?, count: Int16, sentAt: Int64, receivedAt: Int64,
        epochs: ClosedRange<Int32>
    ) {
        self.member = member
        self.id = id
        self.count = count
        self.sentAt = sentAt
        self.receivedAt = receivedAt
        self.epochs = epochs
        lockedUntil = sentAt + (SharePlan.lockMs - 1) * 1_000_000
    }

    /// Whether the worker has tried to finish the record.
    var isFinal: Bool { verdict?.type == .accept || verdict?.type == .reject }

    /// Returns whether this delivery certainly came later than `other`, from a leader that is at
    /// least as new.
    func follows(_ other: ShareDelivery) -> Bool {
        epochs.lowerBound >= other.epochs.upperBound && sentAt >= other.receivedAt
    }
}

/// The deliveries of one share-partition, and the rules that they must obey.
struct ShareHistory {
    let plan: SharePlan
    /// The deliveries of each offset, in order of receipt.
    var deliveries: [Int64: [ShareDelivery]] = [:]
    /// The delivery count in the dead letter of each offset that has one.
    var deadLetters: [Int64: Int16] = [:]
    /// The command that an operator has sent for each record with a long delay.
    var commands: [Int64: RecordCommand] = [:]

    /// Returns the first record that is neither delivered, nor delayed beyond the run, nor reported
    /// as blocked. A report counts if a long delay holds the partition at a limit.
    func unexplainedOffset(in log: [Record], _ status: SharePartitionStatus?) -> Int64? {
        if let status, status.limit != nil, status.ready == 0, status.waitsLong(in: log) {
            return nil
        }
        return log.filter { !$0.hasLongDelay }.map(\.offset.rawValue)
            .first { deliveries[$0] == nil && deadLetters[$0] == nil }
    }

    /// Returns the violations, given the committed records of the final log.
    func check(_ log: [Record]) -> [String] {
        var violations: [String] = []
        let ids = Dictionary(log.map { ($0.offset.rawValue, RecordID($0.value)) }) { $1 }
        for (offset, all) in deliveries.sorted(by: { $0.key < $1.key }) {
            let problems =
                all.compactMap { self.problem(of: $0, inLog: ids[offset] ?? nil) }
                + all.flatMap { one in all.compactMap { conflict(one, $0, at: offset) } }
            if let problem = problems.first { violations.append("offset \(offset) \(problem)") }
        }
        var lastOfKey: [[UInt8]: Int64] = [:]
        for record in log {
            let offset = record.offset.rawValue
            let earlier = record.key.flatMap { lastOfKey.updateValue(offset, forKey: Array($0)) }
            let problem =
                endProblem(offset) ?? delayProblem(record)
                ?? earlier.flatMap { orderProblem(offset, after: $0) }
            if let problem { violations.append("offset \(offset) \(problem)") }
        }
        return violations
    }

    private func problem(of delivery: ShareDelivery, inLog id: RecordID?) -> String? {
        if delivery.id != id {
            return "was delivered as \(delivery.id?.description ?? "a gap"), but the committed log "
                + "has \(id?.description ?? "no record")"
        }
        return (1...plan.deliveryLimit).contains(delivery.count)
            ? nil : "was delivered with count \(delivery.count)"
    }

    /// Returns why `second` must not have happened, given `first`.
    private func conflict(_ first: ShareDelivery, _ second: ShareDelivery, at offset: Int64)
        -> String?
    {
        guard first !== second else { return nil }
        let isNext = second.count > first.count && second.receivedAt > first.receivedAt
        if first.epochs.count == 1, first.epochs == second.epochs,
            isNext || second.follows(first), second.receivedAt < first.heldUntil
        {
            return "was held by \(first.member) and by \(second.member)"
        }
        guard let verdict = first.verdict, let commit = first.commit,
            second.epochs.lowerBound >= commit.epoch
        else { return nil }
        // An acknowledgement also succeeds if another member has finished the record, so its
        // success is evidence only about deliveries that were requested afterwards.
        if first.isFinal, second.sentAt >= commit.at {
            return "was delivered to \(second.member) after \(first.member) had finished it"
        }
        guard commands[offset] != .retry else { return nil }
        let backoffMs = min(plan.backoffMs << min(first.count - 1, 20), SharePlan.maxBackoffMs)
        if verdict.type == .release, verdict.sentAt < first.lockedUntil, isNext,
            (verdict.sentAt..<verdict.sentAt + backoffMs * 1_000_000).contains(second.receivedAt)
        {
            return "was delivered again before its backoff of \(backoffMs) ms had passed"
        }
        return nil
    }

    /// Checks that the record was accepted, rejected or dead-lettered for a reason.
    private func endProblem(_ offset: Int64) -> String? {
        if commands[offset] == .skip {
            return deliveries[offset] == nil && deadLetters[offset] == nil
                ? nil : "was delivered although an operator had skipped it"
        }
        let verdicts = deliveries[offset, default: []].compactMap(\.verdict?.type)
        if let count = deadLetters[offset] {
            return verdicts.contains(.reject) || count >= plan.deliveryLimit
                ? nil : "is a dead letter after \(count) deliveries, but was not rejected"
        }
        if verdicts.contains(.accept) { return nil }
        guard verdicts.contains(.reject) else { return "was skipped" }
        return plan.hasDeadLetters ? "was rejected, but has no dead letter" : nil
    }

    private func delayProblem(_ record: Record) -> String? {
        guard commands[record.offset.rawValue] == nil else { return nil }
        let header = record.header(SharePlan.deliverAtHeader).flatMap { Int64($0) } ?? 0
        let due = max(
            record.timestamp + plan.delayMs, min(header, record.timestamp + plan.headerDelayMs))
        guard plan.hasDelays, let first = deliveries[record.offset.rawValue]?.first else {
            return nil
        }
        let early = due - (SimulatedNode.startWallMs + first.receivedAt / 1_000_000)
        return early > 0 ? "was delivered \(early) ms before it was due" : nil
    }

    /// - Parameter earlier: The offset of the previous record with the same key.
    private func orderProblem(_ offset: Int64, after earlier: Int64) -> String? {
        guard plan.ordersByKey, let first = deliveries[offset]?.first else { return nil }
        let before = deliveries[earlier, default: []]
        // Workers do not see when a record reaches its delivery limit.
        let mayHaveEnded =
            deadLetters[earlier] ?? 0 >= plan.deliveryLimit
            || before.contains { $0.isFinal && $0.verdict?.sentAt ?? .max <= first.receivedAt }
        return mayHaveEnded && !before.contains { $0.follows(first) }
            ? nil : "was delivered before offset \(earlier), which has the same key, was finished"
    }
}

extension SharePartitionStatus {
    /// Returns whether the oldest unfinished record waits and has a long delay.
    func waitsLong(in log: [Record]) -> Bool {
        (oldestState == .delayed || oldestState == .backoff)
            && log.contains { $0.offset.rawValue == startOffset && $0.hasLongDelay }
    }
}

extension Record {
    /// Whether the record is due only after the end of the run.
    fileprivate var hasLongDelay: Bool {
        header(SharePlan.deliverAtHeader) == "\(timestamp + SharePlan.longDelayMs)"
    }

    /// Returns the value of the last header with this name, as text.
    func header(_ name: String) -> String? {
        headers.last { $0.key == name }?.value.map {
            String(decoding: $0, as: UTF8.self)
        }
    }
}
