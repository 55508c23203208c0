import BlockingAdmin
import KafkaText
import NodeStatus
import ToolSupport

/// The output of `martlet rebalance status`.
struct BalancerText {
    let overview: BalancerOverview
    /// The connection options to include in suggested commands.
    let connection: String

    /// The paragraphs that apply, separated by empty lines.
    var text: String {
        let paragraphs =
            overview.status.map { [summary($0), moves($0), problems($0), removals($0)] } ?? [off]
        return (paragraphs + [lines(overview.remarks)]).filter { !$0.isEmpty }
            .joined(separator: "\n")
    }

    private var off: String {
        lines([
            "The balancer is off. To preview its moves without starting any, run:",
            "  " + BalancerOverview.command(setting: "martlet.balance=advise", connection),
        ])
    }

    private func summary(_ status: BalancerStatus) -> String {
        let label = status.activity == .advising ? "Proposal" : "Progress"
        return lines(
            [
                "Mode:     \(status.mode), run by broker \(status.broker)",
                "Activity: \(status.activity.rawValue). \(status.explanation)",
            ] + [status.progress.map { "\(label): \($0)." }].compactMap(\.self))
    }

    private func moves(_ status: BalancerStatus) -> String {
        func brokers(_ ids: [Int32]) -> String { ids.map(String.init).joined(separator: ",") }
        let rows = status.moves.map { move in
            let size = Formatting.bytes(move.bytes)
            return [
                "\(move.partition)", brokers(move.from), brokers(move.to), move.reason.purpose,
                move.copiedBytes.map { "\(Formatting.bytes($0)) of \(size)" } ?? "planned, \(size)",
            ]
        }
        let titles = ["PARTITION", "FROM", "TO", "PURPOSE", "COPIED"]
        let table = rows.isEmpty ? "" : TextColumns.table(titles, rows)
        let rest = status.unlistedCount
        return table + (rest == 0 ? "" : "\(Formatting.count(rest, "move")) not listed.\n")
    }

    private func problems(_ status: BalancerStatus) -> String {
        lines(
            status.problems.map { problem in
                "Problem: \(problem.text)" + (problem.example.map { " Example: \($0)." } ?? "")
            })
    }

    private func removals(_ status: BalancerStatus) -> String {
        let drained = status.drainedBrokers
        let groups = [
            ("Marked for removal and drained", drained),
            (
                "Marked for removal, but not drained or not registered",
                overview.marked.filter { !drained.contains($0) }
            ),
        ]
        return lines(
            groups.filter { !$0.1.isEmpty }.map { title, ids in
                "\(title): \(ids.count == 1 ? "broker" : "brokers") "
                    + "\(ids.map(String.init).joined(separator: ", "))."
            } + (drained.isEmpty ? [] : [BalancerStatus.voterAdvice]))
    }

    private func lines(_ lines: [String]) -> String { lines.map { $0 + "\n" }.joined() }
}
