import ToolSupport

/// Checks of the metadata quorum's voters.
extension ClusterPicture {
    /// The milliseconds without a fetch after which a voter counts as absent. Voters fetch every
    /// half second.
    private static let patience: Int64 = 10_000

    func evenVoters() -> [Finding] {
        let count = now.voters.count
        guard count > 0, count.isMultiple(of: 2) else { return [] }
        let failures = count / 2 - 1
        let isFixed = now.voters.contains { $0.directoryID == nil }
        return [
            Finding(
                subject: "quorum", cause: "it has \(count) voters",
                effect: "it bears \(Words.count(failures, "failure")), as \(count - 1) would: the "
                    + "last one only adds to what can fail",
                remedy: isFixed
                    ? "name one more controller, or one less, in controller.quorum.voters on all "
                        + "nodes, and restart them"
                    : "make one more controller a voter, on its machine, or take one out "
                        + "(remove-controller)",
                command: isFixed
                    ? nil
                    : "martlet metadata-quorum add-controller --command-config server.properties "
                        + connection)
        ]
    }

    func absentVoters() -> [Finding] {
        now.voters.filter { isAway($0) }.map { voter in
            let majority = now.voters.count / 2 + 1
            let left = now.voters.count { !isAway($0) } - majority
            return Finding(
                subject: "controller \(voter.id)",
                cause: voter.silentMs.map {
                    "the quorum's leader has not heard of it for \(Words.duration($0))"
                } ?? "the quorum's leader has never heard of it",
                effect: left > 0
                    ? "\(Words.count(left, "more failure")) would be borne"
                    : "one more failure, and no leader is elected and no topic made",
                remedy:
                    "start it again, on its machine; one that is gone for good has to leave the "
                    + "voters"
                    + (voter.directoryID.map {
                        " (martlet metadata-quorum remove-controller --controller-id \(voter.id) "
                            + "--controller-directory-id \($0))"
                    } ?? " (controller.quorum.voters)"),
                command: "martlet server --config server.properties")
        }
    }

    private func isAway(_ voter: Voter) -> Bool {
        if let silent = voter.silentMs { return silent > Self.patience }
        // No voter has fetched right after an election, so both samples must agree.
        return before?.voters.contains { $0.id == voter.id && $0.silentMs == nil } == true
    }
}
