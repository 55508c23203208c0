import KafkaConfig
import KafkaText
import NodeStatus

/// The balancer's configs together with its status (ADR 95), as tools and the console show them.
package struct BalancerOverview: Equatable, Sendable {
    /// The configs that `init(configs:)` reads.
    static let keys = [
        ConfigKey.martletBalance.name, ConfigKey.martletBalancePaused.name,
        ConfigKey.martletBalanceRemoveBrokers.name,
    ]

    /// The value of `martlet.balance`: `off`, `advise` or `on`.
    package let mode: String
    package let isPaused: Bool
    /// The brokers that are marked for removal, in ascending order.
    package let marked: [Int32]
    /// `nil` if no broker reports it.
    package var status: BalancerStatus?

    /// Reads the effective configs of a broker. Returns `nil` for Apache Kafka and for earlier
    /// releases, which hide the value of a key that they do not know.
    package init?(configs: [String: String]) {
        guard let mode = configs[ConfigKey.martletBalance.name] else { return nil }
        self.mode = mode
        isPaused = configs[ConfigKey.martletBalancePaused.name] == "true"
        let ids = (configs[ConfigKey.martletBalanceRemoveBrokers.name] ?? "").split(separator: ",")
        marked = Set(ids.compactMap { Int32(String($0).trimmed) }).sorted()
    }

    package var isOn: Bool { mode == "on" }
    package var isOff: Bool { mode == "off" }

    /// Whether the status reflects the configs. It lags for a moment after they have changed, and
    /// after another broker has taken over.
    package var isCurrent: Bool {
        guard let status else { return isOff }
        return status.mode == mode && (status.activity == .paused) == (isOn && isPaused)
    }

    /// Whether the balancer should report a status, but no broker does.
    package var isSilent: Bool { status == nil && !isOff }

    /// The cause of `isSilent`, as a clause.
    package var silence: String {
        "martlet.balance is \(mode), but no broker reports the balancer's status"
    }

    /// Sentences about the configs that do not take full effect in the current mode.
    package var remarks: [String] {
        guard !isOn else { return [] }
        var remarks: [String] = []
        if !marked.isEmpty {
            remarks.append(
                "martlet.balance.remove.brokers lists \(Formatting.brokers(marked)). Marked brokers "
                    + "receive no new partitions, but are drained only while martlet.balance is on."
            )
        }
        if isPaused {
            remarks.append(
                "martlet.balance.paused is set, which has no effect until martlet.balance is on.")
        }
        return remarks
    }

    /// `BalancerStatus.json`. Without a status, it has the same members and the activity `off`.
    package var json: JSONValue {
        if let status { return status.json }
        let empty = BalancerStatus(broker: -1, mode: mode, .idle, "The balancer is off.")
        var object = empty.json.object ?? JSONObject()
        object["broker"] = .null
        object["activity"] = .string("off")
        return .object(object)
    }

    /// Returns the command that sets one of the balancer's configs, given as `key=value`.
    package static func command(setting config: String, _ connection: String) -> String {
        "martlet configs --alter --entity-type brokers --entity-default --add-config "
            + "\(Formatting.quoted(config)) \(connection)"
    }

    /// Returns the `key=value` that marks these brokers for removal besides the marked ones.
    package func config(marking brokers: some Sequence<Int32>) -> String {
        let ids = Set(marked).union(brokers).sorted().map(String.init)
        let list = ids.joined(separator: ",")
        return "\(ConfigKey.martletBalanceRemoveBrokers.name)="
            + (ids.count == 1 ? list : "[\(list)]")
    }
}

extension BalancerStatus {
    /// The sentence that follows a list of drained brokers.
    package static let voterAdvice =
        "Before you stop a node that is also a controller, remove it from the quorum."

    /// The counts of the moves, and the bytes and the time left, as a clause; `nil` without moves.
    package var progress: String? {
        guard runningCount + plannedCount > 0 else { return nil }
        let time = secondsLeft.map { ", about \(Formatting.duration($0 * 1000)) left" } ?? ""
        return "\(Formatting.count(completedCount, "move")) completed, \(runningCount) running, "
            + "\(plannedCount) planned; \(Formatting.bytes(bytesLeft)) to copy at up to "
            + "\(Formatting.bytes(bytesPerSecond))/s for each broker\(time)"
    }

    /// The number of moves that `moves` omits, because of its limit or the user's ACLs.
    package var unlistedCount: Int { max(0, runningCount + plannedCount - moves.count) }
}
