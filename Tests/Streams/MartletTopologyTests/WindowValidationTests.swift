import MartletTopology
import Testing

/// The errors for invalid window durations.
@Suite struct WindowValidationTests {
    private func problems(of windows: Windows) -> [String] {
        do {
            _ = try Topology("app") { flow in
                _ = flow.stream(Topic("in", key: .utf8, value: .utf8)).windows(windows).count("n")
            }
            return []
        } catch {
            return (error as? TopologyError)?.problems ?? ["unexpected error: \(error)"]
        }
    }

    @Test(arguments: [
        (Windows.tumbling(.microseconds(999)), "size is 0 ms"),
        (.hopping(.seconds(1), every: .zero), "(every:) is 0 ms"),
        (.hopping(.seconds(1), every: .milliseconds(1_001)), "(every:) is 1001 ms"),
        (.sliding(.zero), "time difference is 0 ms"),
        (.sessions(gap: .milliseconds(-1)), "gap is -1 ms"),
        (.tumbling(.seconds(1), grace: .milliseconds(-1)), "grace period is -1 ms"),
    ])
    func namesTheInvalidDuration(windows: Windows, expected: String) {
        #expect(problems(of: windows).map { $0.contains(expected) } == [true])
    }

    @Test(arguments: [
        Windows.tumbling(.milliseconds(1)), .sliding(.milliseconds(1)), .sessions(gap: .zero),
    ])
    func acceptsTheSmallestDurations(windows: Windows) {
        #expect(problems(of: windows).isEmpty)
    }
}
