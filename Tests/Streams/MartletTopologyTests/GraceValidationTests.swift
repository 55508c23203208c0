import MartletTopology
import Testing

/// The errors for an invalid grace period of a stream-table join.
@Suite struct GraceValidationTests {
    private func problems(grace: Int, history: Int?) -> [String] {
        let events = Topic("events", key: .utf8, value: .utf8)
        let rows = Topic("rows", key: .utf8, value: .utf8)
        do {
            _ = try Topology("app") { flow in
                let table =
                    history.map { flow.table(rows, store: "rows", history: .milliseconds($0)) }
                    ?? flow.table(rows, store: "rows")
                _ = flow.stream(events).join("j", table, grace: .milliseconds(grace)) { $0 + $1 }
            }
            return []
        } catch {
            return (error as? TopologyError)?.problems ?? ["unexpected error: \(error)"]
        }
    }

    @Test(arguments: [
        (-1, Int?.some(10), "must not be negative"),
        (11, 10, "its table's history is 10 ms"),
        (0, nil, "its table is not versioned"),
    ])
    func namesTheCause(grace: Int, history: Int?, expected: String) {
        #expect(problems(grace: grace, history: history).map { $0.contains(expected) } == [true])
    }

    @Test(arguments: [0, 10])
    func acceptsAGracePeriodWithinTheHistory(grace: Int) {
        #expect(problems(grace: grace, history: 10).isEmpty)
    }
}
