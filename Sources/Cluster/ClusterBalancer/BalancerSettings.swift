import ClusterController
import KafkaConfig
import KafkaText

/// The values of the `martlet.balance` keys on one broker. All times are in ms.
package struct BalancerSettings: Equatable, Sendable {
    /// The values of `martlet.balance`.
    package enum Mode: String, Sendable { case off, advise, on }

    /// The longest time between two looks at the moves in progress.
    private static let maxPollMs: Int64 = 1000
    /// The intervals after a restart or an operator's reassignment in which another may follow.
    private static let quietIntervals: Int64 = 5

    package let mode: Mode
    let isPaused: Bool
    package let intervalMs: Int64
    let replaceAfterMs: Int64
    let maxMoves: Int
    let maxBytesPerSecond: Int64
    let diskPercent: Int64
    let leaderRack: UTF8Key?
    let marked: Set<Int32>
    /// The time for which the files of a removed replica still occupy their disk.
    let deletionDelayMs: Int64

    /// Reads the effective configs of the controller's node.
    package init(_ controller: Controller) {
        let configs = controller.brokerConfigs
        mode = configs.text(.martletBalance).flatMap(Mode.init) ?? .off
        isPaused = configs.flag(.martletBalancePaused)
        intervalMs = configs.number(.martletBalanceIntervalMs)
        replaceAfterMs = configs.number(.martletBalanceReplaceAfterMs)
        maxMoves = Int(configs.number(.martletBalanceMaxMoves))
        maxBytesPerSecond = configs.number(.martletBalanceBytesPerSecond)
        diskPercent = configs.number(.martletBalanceDiskPercent)
        let rack = configs.text(.martletBalanceLeaderRack) ?? ""
        leaderRack = rack.isEmpty ? nil : UTF8Key(rack)
        marked = controller.image.brokersMarkedForRemoval
        deletionDelayMs = min(configs.number(.logSegmentDeleteDelayMs), 3_600_000)
    }

    /// The time between two looks at the moves in progress.
    package var pollMs: Int64 { min(intervalMs, Self.maxPollMs) }
    /// How long no broker must have restarted, and no operator reassigned, before a move starts.
    var quietMs: Int64 { min(replaceAfterMs, Self.quietIntervals * intervalMs) }
    /// Whether moves may start and continue.
    var isActing: Bool { mode == .on && !isPaused }
}
