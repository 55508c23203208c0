/// The offsets that clients have committed for one group in one cluster, in order.
struct CommitHistory: Equatable {
    /// One commit with all its retries. The deletion of a group commits `CommitHistory.none`.
    struct Commit: Equatable {
        let offset: Int64
        let sentNs: Int64
        fileprivate(set) var acknowledgedNs: Int64?
        /// Whether an attempt has failed, and so may take effect at any time.
        fileprivate(set) var isRepeatable = false
    }

    /// The offset of a group without a position.
    static let none: Int64 = -1

    private(set) var commits: [Commit] = []

    /// Records that a client sends a commit.
    mutating func begin(_ offset: Int64, atNs now: Int64) {
        commits.append(Commit(offset: offset, sentNs: now))
    }

    /// Records the outcome of an attempt of the last commit.
    mutating func end(isAcknowledged: Bool, atNs now: Int64) {
        let last = commits.count - 1
        if isAcknowledged {
            commits[last].acknowledgedNs = now
        } else {
            commits[last].isRepeatable = true
        }
    }

    /// Returns the offsets that the group may have had at some time since `startNs`.
    func positions(sinceNs startNs: Int64 = .max) -> [Int64] {
        let current = commits.lastIndex { $0.acknowledgedNs ?? .max < startNs }
        let possible = commits.indices.filter { $0 >= current ?? 0 || commits[$0].isRepeatable }
        return (current == nil ? [Self.none] : []) + possible.map { commits[$0].offset }
    }

    /// Returns whether an offset may have been the group's position for a whole duration.
    func mayHaveKept(_ offset: Int64, forNs duration: Int64) -> Bool {
        commits.indices.contains { index in
            let commit = commits[index]
            let next = commits[index...].first { $0.offset != offset && $0.acknowledgedNs != nil }
            return commit.offset == offset
                && (commit.isRepeatable || next?.acknowledgedNs ?? .max >= commit.sentNs + duration)
        }
    }
}
