import BlockingAdmin
import KafkaText
import MartletClient
import NodeStatus
import ToolSupport

/// The commands of `martlet rebalance` that show and pause the cluster's balancer (ADR 95).
struct BalancerCommands {
    let cluster: AdminSession
    let console: Console
    /// The connection options to include in suggested commands.
    let connection: String
    /// How long to wait for a status that reflects the configs, in milliseconds.
    var statusTimeoutMilliseconds: Int64 = 5000
    /// How long `pause` waits for the moves to be cancelled, in milliseconds.
    var pauseTimeoutMilliseconds: Int64 = 30_000

    private static let pollMilliseconds = 200
    private static let unsupported = Failure(
        "This cluster has no balancer, because its broker with the lowest ID runs Apache Kafka or "
            + "an earlier release of Martlet.",
        remedy: "Upgrade all nodes, or move partitions with martlet rebalance execute.")

    /// Prints the status. Returns 1 if the balancer is blocked or has problems, and otherwise 0.
    func status(asJSON: Bool) throws -> Int32 {
        let overview = try overview(within: statusTimeoutMilliseconds, until: \.isCurrent)
        if overview.isSilent { throw silence(overview) }
        if asJSON {
            console.print(overview.json.description)
        } else {
            console.write(BalancerText(overview: overview, connection: connection).text)
        }
        guard let status = overview.status else { return 0 }
        return status.activity == .blocked || !status.problems.isEmpty ? 1 : 0
    }

    /// Pauses the balancer, and waits until it has cancelled its moves.
    ///
    /// - Throws: `Failure` if moves remain, or if the balancer does not confirm the pause.
    func pause() throws {
        try setPaused(true)
        func isDone(_ overview: BalancerOverview) -> Bool {
            overview.isPaused && overview.isCurrent && overview.status?.runningCount ?? 0 == 0
        }
        let overview = try overview(within: pauseTimeoutMilliseconds, until: isDone)
        guard isDone(overview) else {
            let running = overview.status?.runningCount ?? 0
            let state =
                running > 0
                ? "the balancer still has \(Formatting.count(running, "move")) in progress"
                : "the balancer has not confirmed the pause"
            throw Failure(
                "martlet.balance.paused is set, but after "
                    + "\(Formatting.duration(pauseTimeoutMilliseconds)) \(state).",
                remedy: "The pause stays in effect. Follow it with martlet rebalance status.")
        }
        console.print(
            overview.isOn
                ? "The balancer is paused, and none of its moves is in progress. To continue, run "
                    + "martlet rebalance resume."
                : "martlet.balance is \(overview.mode), so the balancer moves nothing anyway. The "
                    + "pause is stored, and applies once martlet.balance is on.")
    }

    /// Ends the pause, and waits until the balancer reports that.
    func resume() throws {
        try setPaused(false)
        let overview = try overview(within: statusTimeoutMilliseconds) {
            !$0.isPaused && $0.isCurrent
        }
        guard !overview.isPaused, overview.isCurrent else {
            throw Failure(
                "martlet.balance.paused is deleted, but the balancer has not confirmed that.",
                remedy: "Follow it with martlet rebalance status.")
        }
        console.print(
            overview.isOn
                ? "The balancer has resumed."
                : "The pause is removed, but martlet.balance is \(overview.mode), so the balancer "
                    + "moves nothing.")
    }

    /// Warns that a balancer that is on may undo an operator's moves.
    ///
    /// - Parameter drained: the brokers of `--drain`.
    func warnOfUndoing(drained: Set<Int32>) {
        let found: BalancerOverview?
        do { found = try cluster.call { try await $0.balancerConfigs() } } catch {
            // A reassignment does not require DESCRIBE_CONFIGS.
            if (error as? ClientError)?.kafkaError == .clusterAuthorizationFailed { return }
            return console.error("Warning: cannot check whether the balancer is on: \(error.cause)")
        }
        guard let found, found.isOn else { return }
        console.error("Warning: the balancer is on, and may later undo the result of these moves.")
        guard !drained.isSubset(of: found.marked) else { return }
        console.error(
            "To keep a drained broker empty, list it in martlet.balance.remove.brokers: "
                + BalancerOverview.command(setting: found.config(marking: drained), connection))
    }

    private func setPaused(_ isPaused: Bool) throws {
        guard try cluster.call({ try await $0.balancerConfigs() }) != nil else {
            throw Self.unsupported
        }
        try cluster.call { try await $0.setBalancerPaused(isPaused) }
    }

    /// Polls until `isDone` holds or the time is up, and returns the last result. Transient errors
    /// are retried for as long.
    private func overview(
        within milliseconds: Int64, until isDone: (BalancerOverview) -> Bool
    ) throws -> BalancerOverview {
        let deadline = Clocks.monotonic + milliseconds
        while true {
            let isLast = Clocks.monotonic >= deadline
            do {
                guard let found = try cluster.call({ try await $0.balancer() }) else {
                    throw Self.unsupported
                }
                if isLast || isDone(found) { return found }
            } catch let error as ClientError {
                guard error.isTransient, !isLast else { throw error }
            }
            Clocks.pause(milliseconds: Self.pollMilliseconds)
        }
    }

    private func silence(_ overview: BalancerOverview) -> Failure {
        Failure(
            overview.silence + ".",
            remedy: "The active broker with the lowest ID runs the balancer. Retry if that broker "
                + "has just changed; otherwise check it with martlet doctor.")
    }
}
