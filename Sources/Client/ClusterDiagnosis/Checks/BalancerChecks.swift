import BlockingAdmin
import KafkaWire
import NodeStatus

/// Checks of the balancer, and its influence on the advice of other checks.
extension ClusterSnapshot {
    private static let subject = "balancer"

    /// The command that shows the balancer's status.
    var balancerCommand: String { "martlet rebalance status \(connection)" }

    func blockedBalancer() -> [Finding] {
        guard let status = balancer?.status, status.activity == .blocked else { return [] }
        return [
            Finding(
                subject: Self.subject, cause: Self.clause(status.explanation),
                command: balancerCommand)
        ]
    }

    func balancerProblems() -> [Finding] {
        (balancer?.status?.problems ?? []).map { problem in
            let example = problem.example.map { " (for example, \($0))" } ?? ""
            return Finding(
                subject: Self.subject, cause: Self.clause(problem.text) + example,
                command: balancerCommand)
        }
    }

    func pausedBalancer() -> [Finding] {
        guard let balancer, balancer.isOn, balancer.isPaused else { return [] }
        return [
            Finding(
                subject: Self.subject, cause: "martlet.balance.paused is set",
                command: "martlet rebalance resume \(connection)")
        ]
    }

    func proposedMoves() -> [Finding] {
        guard let status = balancer?.status, status.activity == .advising, status.plannedCount > 0
        else { return [] }
        return [
            Finding(
                subject: Self.subject,
                cause: Self.clause(status.explanation)
                    + " (\(Formatting.count(status.plannedCount, "move")), "
                    + "\(Formatting.bytes(status.bytesLeft)) to copy)",
                command: balancerCommand)
        ]
    }

    func undrainedMarkedBrokers() -> [Finding] {
        guard let balancer, !balancer.isOn, !balancer.marked.isEmpty else { return [] }
        let holders = replicaHolders
        return balancer.marked.filter { broker($0) != nil || holders.contains($0) }.map { id in
            var finding = Finding(
                subject: "broker \(id)",
                cause: "the broker is marked for removal, but martlet.balance is \(balancer.mode)")
            if isKnownEmpty(id, holders) {
                finding.effect = "it has no replicas, and receives none of new partitions"
                finding.remedy =
                    "stop and unregister it, or remove it from martlet.balance.remove.brokers"
            }
            return finding
        }
    }

    /// Sentences about the work of a balancer that is on. They are information, not findings.
    var balancerNotes: [String] {
        guard let balancer, balancer.isOn, let status = balancer.status else { return [] }
        var notes: [String] = []
        if isBalancerWorking {
            notes.append(
                "The balancer is \(status.activity.rawValue). \(status.explanation)"
                    + (status.progress.map { " \($0)." } ?? ""))
        }
        let drained = status.drainedBrokers.filter {
            broker($0).map { $0.reachability != .isOffline } == true
        }
        if !drained.isEmpty {
            notes.append(
                "Marked for removal and drained: \(Formatting.brokers(drained)). "
                    + BalancerStatus.voterAdvice)
        }
        return notes
    }

    /// Returns the balancer's sentences in the form of a finding's cause.
    private static func clause(_ sentences: String) -> String {
        let text = sentences.hasSuffix(".") ? sentences.dropLast() : sentences[...]
        return text.prefix(1).lowercased() + text.dropFirst()
    }
}

// MARK: Other checks

extension ClusterSnapshot {
    /// Whether `martlet.balance` is `on`, so that manual moves could be undone.
    var isBalancerOn: Bool { balancer?.isOn == true }

    /// Whether the balancer is on, and moves partitions or waits for something that passes.
    var isBalancerWorking: Bool {
        isBalancerOn && [.moving, .waiting].contains(balancer?.status?.activity)
    }

    /// Whether the balancer is on, and has found no move to make.
    var isBalancerIdle: Bool { isBalancerOn && balancer?.status?.activity == .idle }

    /// Returns whether a broker is marked for removal.
    func isMarked(_ id: Int32) -> Bool { balancer?.marked.contains(id) == true }

    /// The brokers to which the balancer copies each partition. Their replicas are out of sync
    /// until a throttled copy ends, and the balancer itself reports a copy that stalls.
    var balancerTargets: [TopicPartition: [Int32]] {
        (balancer?.status?.moves ?? []).reduce(into: [:]) { targets, move in
            targets[move.partition] = move.to.filter { !move.from.contains($0) }
        }
    }

    /// The brokers that have a replica of a topic that this user can see.
    var replicaHolders: Set<Int32> { Set(now.partitions.values.lazy.flatMap(\.replicas)) }

    /// Returns whether a broker has no replica, not even of a topic that is hidden from this user.
    private func isKnownEmpty(_ id: Int32, _ holders: Set<Int32>) -> Bool {
        guard !holders.contains(id) else { return false }
        return balancer?.status?.drainedBrokers.contains(id) == true
            || !gaps.contains { $0.source == .settings || $0.source == .directories }
    }

    /// Replaces the advice for a fenced broker if the balancer takes care of its replicas.
    func adviseForBalancer(_ finding: inout Finding, fenced id: Int32, holders: Set<Int32>) {
        guard let balancer, balancer.isOn || isMarked(id) else { return }
        let unregister = "martlet cluster unregister --id \(id)"
        if isKnownEmpty(id, holders) {
            finding.cause += ", and has no replicas"
            finding.effect = "no partition depends on it"
            finding.remedy =
                isMarked(id)
                ? "unregister it, and then remove it from martlet.balance.remove.brokers"
                : "unregister it if it is permanently lost; if it returns, the balancer fills it"
            finding.command = "\(unregister) \(connection)"
        } else if balancer.isOn, isMarked(id) {
            let step =
                isBalancerWorking
                ? "so wait until the balancer has rebuilt its replicas on other brokers"
                : "but the balancer is not rebuilding its replicas; remove the obstacle that its "
                    + "status names, wait until the broker has no replicas"
            finding.remedy =
                "it is marked for removal, \(step), and then unregister it (\(unregister))"
            finding.command = balancerCommand
        } else if balancer.isOn {
            finding.remedy =
                "restart the broker or, if it is running, check its network path to the "
                + "controller; if it is permanently lost, let the balancer rebuild its replicas "
                + "(martlet rebalance status shows when), or start that now by adding it to "
                + "martlet.balance.remove.brokers, and then unregister it (\(unregister))"
        }
    }

    /// Returns a finding of uneven load with the advice for a balancer that is on.
    func leftToBalancer(_ finding: Finding) -> Finding {
        var finding = finding
        finding.remedy =
            isBalancerIdle
            ? "the balancer finds no move that improves this; check whether the disks differ in "
                + "size, or a few partitions hold most of the data"
            : "let the balancer correct this; its status shows why it does not now"
        finding.command = balancerCommand
        return finding
    }
}
