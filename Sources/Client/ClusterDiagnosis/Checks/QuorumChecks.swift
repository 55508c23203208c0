import BlockingAdmin

/// Checks of the metadata quorum's voters.
extension ClusterSnapshot {
    /// The milliseconds without a fetch after which a voter counts as absent. Voters fetch every
    /// half second.
    private static let silenceLimitMs: Int64 = 10_000

    /// The reachable brokers that have no active controller.
    private var brokersWithoutController: [Broker] {
        reachableBrokers.filter { ($0.reachesController ?? $0.metrics?.hasController) == false }
    }

    /// Whether no broker reaches an active controller.
    var isQuorumLost: Bool {
        !brokersWithoutController.isEmpty
            && !reachableBrokers.contains {
                ($0.reachesController ?? $0.metrics?.hasController) == true
            }
    }

    func lostQuorum() -> [Finding] {
        guard isQuorumLost, let witness = brokersWithoutController.first else { return [] }
        var cause = ["no controller is active, so the metadata quorum has lost its majority"]
        let voters = witness.controllers.filter { $0.id != nil }.count
        if voters > 0 { cause[0] += " (\(voters / 2 + 1) of \(voters) voters)" }
        let silent = witness.controllers.filter { unreachableControllers.contains($0.address) }
            .map { id, address in id.map { "\($0) at \(address)" } ?? address }
        if !silent.isEmpty {
            cause.append("controllers that accept no connection: \(Formatting.list(silent))")
        }
        let down = brokers.filter {
            switch $0.reachability {
            case .isOffline, .unknownHost, .connectionFailed: true
            case .reachable, .wrongNode, .tlsFailed: false
            }
        }
        if !down.isEmpty { cause.append("down: \(Formatting.brokers(down.map(\.id)))") }
        return [
            Finding(
                subject: "quorum", cause: cause.joined(separator: "; "),
                command: "martlet server --config server.properties")
        ]
    }

    func isolatedBrokers() -> [Finding] {
        guard !isQuorumLost else { return [] }
        return brokersWithoutController.map { broker in
            Finding(
                subject: "broker \(broker.id)",
                cause: "the broker cannot reach the active controller, although other brokers can")
        }
    }

    func evenVoters() -> [Finding] {
        let count = now.voters.count
        guard count > 0, count.isMultiple(of: 2) else { return [] }
        let failures = count / 2 - 1
        let isFixed = now.voters.contains { $0.directoryID == nil }
        return [
            Finding(
                subject: "quorum", cause: "the metadata quorum has \(count) voters, an even number",
                effect: "it tolerates \(Formatting.count(failures, "failure")), the same as with "
                    + "\(count - 1), so the extra voter adds risk but no fault tolerance",
                remedy: isFixed
                    ? "add or remove one controller in controller.quorum.voters on all nodes, and "
                        + "restart them"
                    : "add one more voter by running this on its machine, or remove one "
                        + "(remove-controller)",
                command: isFixed
                    ? nil
                    : "martlet metadata-quorum add-controller --command-config server.properties "
                        + connection)
        ]
    }

    func unreachableVoters() -> [Finding] {
        now.voters.filter { isOffline($0) }.map { voter in
            let majority = now.voters.count / 2 + 1
            let left = now.voters.count { !isOffline($0) } - majority
            let effect =
                left > 0
                ? "the quorum tolerates \(Formatting.count(left, "more failure"))"
                : "after one more failure, the cluster cannot elect leaders or create topics"
            if let old = voter.directoryID, let new = voter.successorDirectoryID {
                return Finding(
                    subject: "controller \(voter.id)",
                    cause: "the voter has the directory ID \(old), but the node now runs with "
                        + "\(new), as after the replacement of its disk, so it only observes",
                    effect: effect,
                    remedy: "remove the old voter with this command, then run martlet "
                        + "metadata-quorum add-controller on the node's machine",
                    command: "martlet metadata-quorum remove-controller --controller-id "
                        + "\(voter.id) --controller-directory-id \(old) \(connection)")
            }
            return Finding(
                subject: "controller \(voter.id)",
                cause: voter.silentMs.map {
                    "the voter has not fetched from the quorum leader for "
                        + Formatting.duration($0)
                } ?? "the voter has not fetched from the current quorum leader",
                effect: effect,
                remedy:
                    "restart the controller; if it is permanently lost, remove it from the voters"
                    + (voter.directoryID.map {
                        " (martlet metadata-quorum remove-controller --controller-id \(voter.id) "
                            + "--controller-directory-id \($0))"
                    } ?? " (controller.quorum.voters)"),
                command: "martlet server --config server.properties")
        }
    }

    private func isOffline(_ voter: Voter) -> Bool {
        if voter.successorDirectoryID != nil { return true }
        if let silent = voter.silentMs { return silent > Self.silenceLimitMs }
        // No voter has fetched right after an election, so both samples must agree.
        return before?.voters.contains { $0.id == voter.id && $0.silentMs == nil } == true
    }
}
