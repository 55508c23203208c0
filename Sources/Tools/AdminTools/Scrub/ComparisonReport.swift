import BlockingAdmin
import KafkaText
import MartletClient
import NodeStatus
import ToolSupport

/// The differences between replicas that the brokers know, and the replicas that were not compared.
struct ComparisonReport {
    /// The replicas of one broker that were not compared for the same reason.
    private struct Skipped {
        let broker: BrokerID
        let reason: String
        /// Empty if the broker compares none of its partitions, and no other broker names one.
        var partitions: [TopicPartition]
    }

    /// The number of partitions that a line names.
    private static let maxNamed = 5

    /// One verdict for each partition whose replicas differ, and one for each stray that differs.
    private var differing: [ComparisonVerdict] = []
    private var skipped: [Skipped] = []

    /// - Parameter peers: the brokers that have responded, unless the cluster has only one.
    init(_ statuses: [BrokerID: ScrubStatus], peers: [BrokerID]) {
        let verdicts = statuses.sorted { $0.key < $1.key }.flatMap(\.value.verdicts)
        for (_, copies) in Dictionary(grouping: verdicts, by: \.partition).sorted(by: {
            $0.key < $1.key
        }) {
            // Only an outvoted broker knows why its repair cannot start, and a replica that missed
            // the first comparison does not know that a later majority decides nothing.
            let found = copies.filter { !$0.differences.isEmpty && $0.stray == nil }
            let best = found.first { $0.obstacle != nil } ?? found.first { $0.outvoted.isEmpty }
            if let verdict = best ?? found.first { differing.append(verdict) }
            differing += copies.filter { $0.stray != nil }
            for verdict in copies {
                for entry in verdict.skipped { add(entry, of: verdict.partition.name) }
            }
        }
        for broker in peers where statuses[broker]?.isComparing == nil {
            guard !skipped.contains(where: { $0.broker == broker }) else { continue }
            let reason = ComparisonVerdict.Skipped.unsupported
            skipped.append(Skipped(broker: broker, reason: reason, partitions: []))
        }
        skipped.sort { ($0.broker, $0.reason) < ($1.broker, $1.reason) }
    }

    private mutating func add(_ entry: ComparisonVerdict.Skipped, of partition: TopicPartition) {
        let index = skipped.firstIndex { $0.broker == entry.broker && $0.reason == entry.reason }
        guard let index else {
            return skipped.append(
                Skipped(broker: entry.broker, reason: entry.reason, partitions: [partition]))
        }
        if skipped[index].partitions.last != partition {
            skipped[index].partitions.append(partition)
        }
    }

    /// Whether any replicas differ.
    var hasDifferences: Bool { !differing.isEmpty }
    /// Whether no replicas differ, and none was skipped.
    var isClean: Bool { differing.isEmpty && skipped.isEmpty }

    /// The verdicts with differences, as a JSON array.
    var differencesJSON: JSONValue { .array(differing.map(\.json)) }

    /// The skipped replicas, as a JSON array.
    var skippedJSON: JSONValue {
        .array(
            skipped.map { entry -> JSONValue in
                [
                    "broker": .integer(entry.broker.rawValue), "reason": .string(entry.reason),
                    "partitions": .array(entry.partitions.map { .string("\($0)") }),
                ]
            })
    }

    /// The report for a terminal.
    var lines: [String] { skipped.map(Self.describe) + differing.flatMap(Self.describe) }

    private static func describe(_ entry: Skipped) -> String {
        var names = entry.partitions.prefix(maxNamed).map(\.description).joined(separator: ", ")
        if entry.partitions.count > maxNamed {
            names += " and \(entry.partitions.count - maxNamed) more"
        }
        let scope = names.isEmpty ? "" : " for \(names)"
        return "Broker \(entry.broker) was not compared\(scope), because \(entry.reason)."
    }

    private static func describe(_ verdict: ComparisonVerdict) -> [String] {
        let lines = verdict.differences.map { "\(verdict.partition.name): \($0.text)" }
        if let stray = verdict.stray {
            return lines + [
                "  A reassignment has removed the side of broker \(stray.broker), which may be the "
                    + "right one. It is kept in \(stray.path).",
                "  Compare it with a replica with martlet dump-log, save any records that you "
                    + "need, and then delete it.",
            ]
        }
        if verdict.awaitsStore {
            return lines + [
                "  The replicas that still have these offsets agree, so replace none of them.",
                "  Their records will replace those in the remote store, which become abandoned "
                    + "segments. Check first that the right side has remained.",
            ]
        }
        let replacement =
            "stop its broker, move the partition's directory out of the log directory, and start "
            + "the broker."
        guard !verdict.outvoted.isEmpty else {
            return lines + [
                "  The right side is unknown. Find the wrong replica with martlet dump-log.",
                "  To replace it, make sure that a right one leads. Then \(replacement)",
            ]
        }
        let brokers = Formatting.brokers(verdict.outvoted.map(\.rawValue))
        guard let obstacle = verdict.obstacle else {
            return lines + ["  The majority's records replace those of \(brokers)."]
        }
        return lines + [
            "  The repair on \(brokers) is blocked: \(obstacle).",
            "  Remove the cause or, to replace the replica, \(replacement)",
        ]
    }
}
