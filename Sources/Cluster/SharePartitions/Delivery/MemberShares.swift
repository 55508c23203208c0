/// The members that fetch from a share-partition, and the part of its locks that a fetch may take.
///
/// With Kafka's defaults four fetches take all locks, and further members starve. From the fifth
/// member on, a fetch therefore acquires fewer records than it requests (ADR 39).
struct MemberShares {
    /// The number of members up to which fetches are not limited.
    static let maxUnlimitedMembers = 4
    /// The processing time in ms that a fetch may always acquire records for, so that fast
    /// consumers keep their large, efficient fetches.
    static let minWorkMs = 25.0

    private var members: Set<ShareMemberID> = []
    /// The moving average of the time from acquisition to acknowledgement for each record.
    private var workMsPerRecord: Double?

    var count: Int { members.count }

    func contains(_ member: ShareMemberID) -> Bool { members.contains(member) }
    mutating func insert(_ member: ShareMemberID) { members.insert(member) }
    mutating func remove(_ member: ShareMemberID) { members.remove(member) }

    /// Records that a member acknowledged `count` records that it had held for `heldMs`.
    mutating func recordWork(count: Int64, heldMs: Int64) {
        guard count > 0 else { return }
        let sample = Double(max(0, heldMs)) / Double(count)
        workMsPerRecord = workMsPerRecord.map { $0 + (sample - $0) / 8 } ?? sample
    }

    /// Returns the maximum number of records for one fetch. It is half of an equal part, because
    /// finished records keep their place in the window until all earlier ones are finished.
    func maxRecordsPerFetch(maxLocks: Int64) -> Int64 {
        guard members.count > Self.maxUnlimitedMembers else { return .max }
        let part = max(1, maxLocks / Int64(2 * members.count))
        guard let workMsPerRecord else { return part }
        return max(part, Int64(Self.minWorkMs / max(workMsPerRecord, 1e-6)))
    }

    /// Returns the maximum number of records that a member may hold if fairness is enabled.
    func maxRecordsPerMember(maxLocks: Int64) -> Int64 {
        max(1, maxLocks / Int64(max(1, members.count)))
    }
}
