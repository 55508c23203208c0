import KafkaText
import KafkaWire
import Rebalancing
import ToolSupport

/// Describes a rebalance: the plan's moves, and each broker's load before and after.
struct RebalanceReport {
    let layout: ClusterLayout
    let plan: RebalancePlan

    /// Formats a byte count for display: `12.5 MB`.
    static func bytes(_ count: Int64) -> String {
        let units = ["B", "kB", "MB", "GB", "TB", "PB"]
        var value = Double(count)
        var unit = 0
        while value >= 999.5, unit < units.count - 1 {
            value /= 1000
            unit += 1
        }
        return "\(Decimals.text(value, unit == 0 || value >= 99.95 ? 0 : 1)) \(units[unit])"
    }

    private static func brokers(_ list: [Int32]) -> String {
        list.map(String.init).joined(separator: ",")
    }

    /// A one-line summary of the changes and the data to copy.
    var summary: String {
        guard !plan.changes.isEmpty else {
            return plan.problems.isEmpty
                ? "Nothing to do: the cluster already meets the goals."
                : "Nothing to do: no move can meet the remaining goals."
        }
        let replicas = plan.changes.reduce(0) { $0 + $1.added.count }
        let bytes = plan.changes.reduce(Int64(0)) { $0 + $1.movedBytes }
        let leaders = plan.changes.count { $0.from.first != $0.to.first }
        return "\(Formatting.count(plan.changes.count, "partition")) to change: "
            + "\(Formatting.count(replicas, "replica")) to copy (\(Self.bytes(bytes))), "
            + "\(Formatting.count(leaders, "preferred leader")) to change."
    }

    /// The rebalance plan as text: each partition's change, a table of the brokers' load, and a
    /// summary.
    var text: String {
        var lines = plan.changes.map { change in
            let what = change.isReorder ? "leader" : Self.bytes(change.movedBytes)
            return "\(change.partition): \(Self.brokers(change.from)) -> "
                + "\(Self.brokers(change.to)) (\(what))"
        }
        if !lines.isEmpty { lines += [""] }
        return lines.map { $0 + "\n" }.joined() + table + "\n" + summary + "\n"
    }

    private typealias Holding = ClusterLayout.Holding

    private var table: String {
        let before = layout.holdings
        let after = layout.applying(plan).holdings
        let ids = Set(layout.brokers.map(\.id)).union(before.keys).sorted()
        let brokers = Dictionary(layout.brokers.map { ($0.id, $0) }) { first, _ in first }
        let rows = ids.map { id in
            let broker = brokers[id]
            let old = before[id] ?? Holding()
            let new = after[id] ?? Holding()
            return [
                "\(id)", broker?.rack ?? "-", broker?.takesReplicas == true ? "yes" : "no",
                "\(old.replicas) -> \(new.replicas)", "\(old.leaders) -> \(new.leaders)",
                "\(Self.bytes(old.bytes)) -> \(Self.bytes(new.bytes))",
            ]
        }
        return TextColumns.table(
            ["BROKER", "RACK", "TAKES-REPLICAS", "REPLICAS", "LEADERS", "BYTES"], rows)
    }

    /// The plan and its cost as JSON, for scripts.
    var json: JSONValue {
        let before = layout.holdings
        let after = layout.applying(plan).holdings
        func holding(_ one: Holding) -> JSONValue {
            [
                "replicas": .integer(one.replicas), "leaders": .integer(one.leaders),
                "bytes": .integer(one.bytes),
            ]
        }
        func list(_ brokers: [Int32]) -> JSONValue { .array(brokers.map { .integer($0) }) }
        return [

            "changes": .array(
                plan.changes.map { change in
                    [
                        "topic": .string(change.partition.topic),
                        "partition": .integer(change.partition.partition),
                        "from": list(change.from), "to": list(change.to),
                        "bytes": .integer(change.movedBytes),
                    ]
                }),
            "brokers": .array(
                layout.brokers.map { broker in
                    [
                        "id": .integer(broker.id), "rack": .stringOrNull(broker.rack),
                        "before": holding(before[broker.id] ?? Holding()),
                        "after": holding(after[broker.id] ?? Holding()),
                    ]
                }), "problems": .strings(plan.problems),
        ]
    }
}
