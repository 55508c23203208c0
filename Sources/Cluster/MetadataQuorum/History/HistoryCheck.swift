import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage

/// A fetch of records that this member already has, to compare them with the leader's.
struct HistoryCheck: Equatable {
    /// The fetch offset, which is in the last committed batch, and that batch's epoch.
    let offset: Offset
    let epoch: LeaderEpoch
    /// The local batches from there on; empty if only a snapshot covers the offset.
    var batches: [RecordBatchHeader] = []
    var byteCount = 1
}

/// Detects a leader whose log is not a continuation of this member's committed records (ADR 53).
///
/// Epochs and offsets alone cannot show that, because voters that lost their disks reuse them.
extension QuorumReplica {
    /// The bytes of batches to compare, if the first one is smaller.
    private static let comparedBytes = 64 << 10
    /// How much later than a snapshot's timestamp its last batch may be. Kafka may take the two
    /// from different clock readings.
    private static let timestampToleranceMs: Int64 = 1000

    /// Whether this member's committed records are known to be part of the quorum's history.
    public var sharesHistory: Bool { history.hasJoined || committedEnd == .zero }
    /// Whether `failure` is due to a leader with a different history, rather than to the disk.
    public var hasHistoryConflict: Bool { history.hasConflict }

    /// One past the last local record that this or an earlier process knew to be committed.
    var committedEnd: Offset {
        max(highWatermark, min(max(history.provenEnd, log.committed.offset), endOffset))
    }

    /// Returns the check that must precede the next ordinary fetch, if any.
    func dueHistoryCheck() throws(QuorumError) -> HistoryCheck? {
        guard !history.isChecked, committedEnd > .zero else { return nil }
        do throws(QuorumError) {
            if history.check == nil { history.start(try newHistoryCheck()) }
        } catch {
            try noteDamage(error)
            // Compare the epoch and timestamp in memory instead.
            guard highWatermark > .zero else { return nil }
            return HistoryCheck(offset: highWatermark - 1, epoch: log.epoch(before: highWatermark))
        }
        return history.check
    }

    private func newHistoryCheck() throws(QuorumError) -> HistoryCheck {
        let last = committedEnd - 1
        guard last >= log.startOffset, last < endOffset else {
            return HistoryCheck(offset: last, epoch: log.epoch(before: committedEnd))
        }
        let bytes = try log.read(from: last, maxBytes: Self.comparedBytes)
        let batches = try MetadataBatch.headers(in: bytes, path: directory)
        return HistoryCheck(
            offset: max(batches[0].baseOffset, log.startOffset),
            epoch: batches[0].partitionLeaderEpoch, batches: batches, byteCount: bytes.count)
    }

    func fetchRequest(for check: HistoryCheck) -> FetchRequest {
        var request = fetchRequest()
        request.maxBytes = Int32(clamping: check.byteCount)
        request.topics[0].partitions[0].fetchOffset = check.offset.rawValue
        request.topics[0].partitions[0].lastFetchedEpoch = check.epoch.rawValue
        request.topics[0].partitions[0].highWatermark = committedEnd.rawValue
        return request
    }

    /// Handles the leader's response to a check. Returns whether the response was valid.
    func handle(
        _ reply: FetchResponse.PartitionData, in body: [UInt8], of check: HistoryCheck
    ) throws(QuorumError) -> Bool {
        if reply.snapshotID.endOffset >= 0 {
            // The leader no longer has the batch. Its snapshot is checked before it is installed.
            history.setChecked(true)
            return true
        }
        let theirs: [RecordBatchHeader]
        do throws(QuorumError) {
            theirs = try MetadataBatch.headers(
                in: reply.records.bytes(in: body) ?? [],
                path: "records fetched from the quorum leader")
        } catch {
            emit(.report(.refuses("\(error)")))
            return false
        }
        guard let first = theirs.first else {
            let isShorter = (0..<committedEnd.rawValue).contains(reply.highWatermark)
            guard isShorter || reply.divergingEpoch.endOffset >= 0 else {
                // A new leader sends observers nothing until it has a high watermark.
                return reply.highWatermark < 0
            }
            throw conflict("it lacks the committed record at offset \(check.offset)")
        }
        guard first.baseOffset <= check.offset, check.offset <= first.lastOffset else {
            return false
        }
        if let offset = firstDifference(check, theirs) {
            throw conflict("it has a different record at offset \(offset)")
        }
        history.setChecked(true)
        return true
    }

    /// Returns the offset of a difference that no election can have caused.
    private func firstDifference(_ check: HistoryCheck, _ theirs: [RecordBatchHeader]) -> Offset? {
        if check.batches.isEmpty {
            let latest = commits.lastTimestamp.saturatingSum(Self.timestampToleranceMs)
            let isLater = commits.lastTimestamp > 0 && theirs[0].maxTimestamp > latest
            return isLater || theirs[0].partitionLeaderEpoch != check.epoch ? check.offset : nil
        }
        guard let (own, other) = zip(check.batches, theirs).first(where: { $0.0.crc != $0.1.crc })
        else { return nil }
        let isReplaceable =
            own.baseOffset >= committedEnd && own.partitionLeaderEpoch != other.partitionLeaderEpoch
        return isReplaceable ? nil : own.baseOffset
    }

    /// Throws if the leader's snapshot cannot have developed from the committed records.
    ///
    /// A recovery may have dropped the last of those records, so the log is then set aside.
    func checkHistory(of snapshot: SnapshotContents, _ fetched: SnapshotID) throws(QuorumError) {
        var own = ClusterIdentifiers()
        var theirs = ClusterIdentifiers()
        if let id = latestSnapshot { own.apply(try log.contents(of: id).records) }
        try log.forEachBatch(from: latestSnapshot?.endOffset ?? .zero, upTo: committedEnd) {
            own.apply($0.records)
        }
        theirs.apply(snapshot.records)
        let isRecovered = QuorumRecovery.separates(log.end, from: fetched)
        if let reason = own.contradiction(in: theirs, after: isRecovered ? .zero : committedEnd) {
            throw conflict("its snapshot \(reason)")
        }
        guard isRecovered else { return }
        try onDisk { () throws(FileError) in
            let kept = try KeptFiles(in: directory, at: endOffset, log.fileSystem)
            try kept.copyLog()
            emit(.report(.superseded(kept: kept.path)))
        }
    }

    /// Records that `leader` claims to lead `epoch`. Throws if it keeps doing so although this
    /// member has committed records of a later epoch.
    func noteClaim(of leader: BrokerID, toLead epoch: Int32) throws(QuorumError) {
        guard state.leaderEpoch > epoch, committedEnd > .zero,
            case let committed = log.epoch(before: committedEnd), epoch < committed.rawValue,
            history.countOutdatedLeader(
                of: epoch, now: now.monotonicMs, fetchTimeoutMs: settings.fetchTimeoutMs)
        else { return }
        throw conflict(
            "it leads epoch \(epoch), but records of epoch \(committed) are committed", with: leader
        )
    }

    /// Returns the error that stops this member because of the leader's different history.
    func conflict(_ reason: String, with leader: BrokerID? = nil) -> QuorumError {
        do throws(QuorumError) {
            // After a restart, a sole voter would elect itself and depose the other leader.
            if isVoter, voters.count == 1 { try log.setReplacement(true) }
        } catch {
            return error
        }
        history.conflicted()
        return .differentHistory(directory, leader: leader?.rawValue ?? leaderID, reason: reason)
    }
}
