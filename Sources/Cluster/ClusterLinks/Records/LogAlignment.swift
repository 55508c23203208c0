import KafkaWire
import NodeStatus

/// Compares a copy with the source's log, and decides what must happen before it continues.
struct LogAlignment {
    /// The decision.
    enum Action: Equatable {
        /// The source continues the copy.
        case proceed
        case cut(LogCut)
        /// The source has deleted these offsets and all earlier ones, and the copy does the same.
        case skip(Range<Offset>)
        case stop(LinkFinding)
    }

    let partition: TopicPartition
    /// The offsets of the local log.
    var local: Range<Offset>
    /// The leader epoch of the last local record.
    var lastEpoch = LeaderEpoch.none
    /// The end of the local records up to `sourceEpoch`.
    var sharedEnd: Offset
    /// Whether nothing has been copied into the log yet.
    var isNew = false
    /// The offset at which a new copy starts, unless the source starts later.
    var startOffset = Offset.zero
    var sourceStart: Offset
    /// The source's latest epoch up to `lastEpoch`, and its end offset there.
    var sourceEpoch = LeaderEpoch.none
    var sourceEnd: Offset
    /// The records that an operator has allowed to be removed.
    var permission: LinkedTopic.Alignment?
    /// Whether the source deletes records only once they are consumed, and the copy does the same.
    var isPurged = false
    /// Whether the copy has never been complete, and deletes the records that the source deletes.
    var followsExpiry = false
    /// An offset at which the source has another record than the copy.
    var difference: Offset?
    /// Whether compaction may have removed earlier records in favor of those that a cut removes.
    var isCompacted = false
    /// The records below this offset are only in the remote store, and cannot be set aside.
    var localStart = Offset.zero

    var action: Action {
        let wanted = wanted
        guard case .cut(let cut) = wanted, let start = cut.setAsideStart(in: local),
            start < localStart
        else { return wanted }
        return .stop(remote(from: start))
    }

    private var wanted: Action {
        let end = local.upperBound
        let first = max(sourceStart, startOffset)
        if local.isEmpty, permission == .recopy ? end != first : isNew && end < first {
            return .cut(.restart(at: first, setsAside: false))
        }
        let restart = Action.cut(.restart(at: sourceStart, setsAside: true))
        if permission == .recopy { return local.isEmpty ? .proceed : restart }
        if sourceStart > end {
            if permission == .truncate { return restart }
            if isPurged { return .cut(.restart(at: sourceStart, setsAside: false)) }
            return followsExpiry ? .skip(end..<sourceStart) : .stop(expired)
        }
        // The epochs have failed, so no earlier record is known to be the source's.
        if let difference { return permission == .truncate ? restart : .stop(replaced(difference)) }
        let hasOtherEpoch = sourceEpoch != .none && sourceEpoch < lastEpoch
        let agreed = min(sourceEnd, sharedEnd, end)
        // The source has no epochs below its start, so they cannot vouch for the local records.
        if permission == .truncate, !local.isEmpty, agreed <= sourceStart { return restart }
        guard agreed < end || hasOtherEpoch else { return .proceed }
        guard permission == .truncate else { return .stop(diverged(at: agreed)) }
        return agreed <= local.lowerBound || isCompacted ? restart : .cut(.truncate(agreed))
    }

    private func remote(from offset: Offset) -> LinkFinding {
        LinkFinding(
            .diverged, "\(partition)",
            "Offsets \(offset) to \(localStart - 1) are only in the remote store and cannot be "
                + "set aside, so the log is not truncated. Fail the topic over to keep it. Or "
                + "consume the records that you need and delete the topic here, and the link "
                + "copies it again.")
    }

    private var expired: LinkFinding {
        LinkFinding(
            .expired, "\(partition)",
            "The source deleted offsets \(local.upperBound) to \(sourceStart - 1) before they "
                + "were copied. Fail the topic over, or truncate the partition, which sets its "
                + "records aside and continues at \(sourceStart).")
    }

    private func replaced(_ offset: Offset) -> LinkFinding {
        LinkFinding(
            .diverged, "\(partition)",
            "The source has another record at offset \(offset) than the copy, as after an unclean "
                + "election, a restore of its disks, or a recreation of its topic. Fail the topic "
                + "over, or truncate the partition, which sets its whole copy aside.")
    }

    private func diverged(at offset: Offset) -> LinkFinding {
        LinkFinding(
            .diverged, "\(partition)",
            "The source lacks the copied offsets \(offset) to \(local.upperBound - 1), as after "
                + "an unclean election. Fail the topic over, or truncate the partition, which "
                + "sets them aside.")
    }
}

extension LogCut {
    /// Returns the first offset of a log that the cut sets aside; `nil` if it sets none aside.
    func setAsideStart(in log: Range<Offset>) -> Offset? {
        switch self {
        case .truncate(let offset): offset
        case .restart(_, let setsAside): setsAside ? log.lowerBound : nil
        }
    }
}
