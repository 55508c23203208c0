import KafkaWire
import ToolSupport

/// Displays a rebalance's progress. It overwrites one line if standard error is a terminal, and
/// otherwise periodically prints a line to standard output.
struct RebalanceDisplay {
    private let plan: ReassignmentPlan
    private let console: Console
    /// The largest size seen so far for each partition, in bytes.
    private var sizes: [TopicPartition: Int64] = [:]
    /// The bytes that a new replica of each tiered partition copies, as of the start.
    private let tails: [TopicPartition: Int64]
    /// The brokers that are copying each partition.
    private var copies: [TopicPartition: [Int32]] = [:]
    private var lastLine = ""
    private var lastShown = Int64.min
    /// The minimum time between two progress lines when standard error is not a terminal, in
    /// milliseconds.
    private static let pauseMilliseconds: Int64 = 5000

    init(_ plan: ReassignmentPlan, _ console: Console, tails: [TopicPartition: Int64] = [:]) {
        self.tails = tails
        self.plan = plan
        self.console = console
    }

    /// Returns all replicas of the partitions being reassigned. Their sizes show how many bytes
    /// have been copied.
    func places(_ progress: RebalanceExecution.Progress) -> [ReplicaID] {
        progress.inProgress.flatMap { partition, one in
            one.replicas.map { ReplicaID(broker: $0, partition: partition) }
        }
    }

    /// Writes the progress line if it has changed.
    mutating func show(
        _ progress: RebalanceExecution.Progress, _ found: [ReplicaID: Int64]
    ) {
        for (replicaID, size) in found {
            sizes[replicaID.partition] = max(sizes[replicaID.partition] ?? 0, size)
        }
        var copied: Int64 = 0
        var whole: Int64 = 0
        for (partition, one) in progress.inProgress {
            copies[partition] = one.adding
            for broker in one.adding {
                copied += found[ReplicaID(broker: broker, partition: partition)] ?? 0
            }
        }
        for (partition, brokers) in copies {
            let all = (tails[partition] ?? sizes[partition] ?? 0) * Int64(brokers.count)
            whole += all
            if progress.done.contains(partition) { copied += all }
        }
        var line =
            "\(progress.done.count) of "
            + "\(Formatting.count(plan.targets.count, "partition")) done, "
            + "\(progress.inProgress.count) in progress"
        if whole > 0 {
            line +=
                ", \(RebalanceReport.bytes(min(copied, whole))) of "
                + "\(RebalanceReport.bytes(whole)) copied in the moves started so far"
        }
        write(line)
    }

    private mutating func write(_ line: String) {
        let now = Clocks.monotonic
        guard line != lastLine else { return }
        if console.showsProgress {
            // Overwrite the previous line, if any.
            console.error((lastLine.isEmpty ? "" : "\u{1B}[1A\u{1B}[2K") + line + ".")
        } else {
            guard now - Self.pauseMilliseconds >= lastShown else { return }
            console.print(line + ".")
            console.flush()
        }
        lastLine = line
        lastShown = now
    }

    /// Prints how many of the plan's partitions have been reassigned, as the last line of progress.
    func end(_ progress: RebalanceExecution.Progress) {
        console.print(
            "\(progress.done.count) of \(Formatting.count(plan.targets.count, "partition")) "
                + "done.")
    }
}
