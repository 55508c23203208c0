package import ClientCore

/// Decides whether a running task is stalled: it has input and commits nothing, or it keeps
/// returning to records that it has already copied.
package struct TaskProgress: Sendable {
    /// The number of commit intervals without a commit that make a stall.
    private static let stallIntervals = 3
    /// The shortest stall, for workers that commit more often than a write may take.
    private static let minStall = Duration.seconds(30)
    /// The number of restarts in a row from the same offsets that make a loop.
    private static let loopRestarts = 2

    private let limit: Duration
    /// Since when the task has had input without committing; nil while it has none.
    private var waitingSince: ClientInstant?
    /// The number of times since the last commit that the task has lost its position.
    private var restarts = 0
    private var lastRestart = ClientInstant(nanoseconds: 0)

    /// - Parameter commitInterval: the usual time between two commits.
    package init(commitInterval: Duration) {
        limit = max(commitInterval * Self.stallIntervals, Self.minStall)
    }

    /// Records whether the task has input that it has yet to write or commit.
    package mutating func observe(hasInput: Bool, now: ClientInstant) {
        waitingSince = hasInput ? waitingSince ?? now : nil
    }

    /// Records a commit of new offsets.
    package mutating func commit() {
        waitingSince = nil
        restarts = 0
    }

    /// Records that records which the task has copied are going to be copied again.
    package mutating func restart(now: ClientInstant) {
        restarts += 1
        lastRestart = now
    }

    /// Returns why the task is stalled, or nil if it is not.
    package func stall(at now: ClientInstant) -> String? {
        // A task whose partitions have gone to others is no longer in a loop.
        if restarts >= Self.loopRestarts, waitingSince != nil || now - lastRestart < limit {
            return "it copies the same records again and again, because it cannot commit them"
        }
        guard let waitingSince, now - waitingSince >= limit else { return nil }
        return "it has input, but has committed nothing for more than "
            + "\(limit.components.seconds) seconds"
    }
}
