import BrokerCore
import BrokerMetrics
import Synchronization
import Testing

@testable import MartletServer

/// Tests the measurement of steps with simulated clocks.
@Suite struct StepTests {
    private static let ms: Int64 = 1_000_000

    /// A thread whose clocks advance only when it works or waits.
    private final class Worker {
        var now: Int64 = 0
        private var cpu: Int64 = 0
        private(set) var clockReads = 0
        lazy var meter = StepMeter { [unowned self] in
            clockReads += 1
            return cpu
        }

        func work(_ work: StepWork = .task(.other), cpuNs: Int64, waitNs: Int64 = 0) {
            meter.begin(work, now: now)
            cpu += cpuNs
            now += cpuNs + waitNs
        }

        func end() -> StepMeter.Step? { meter.end(now: now) }
    }

    private final class Log: Sendable {
        let events = Mutex<[EventMessage]>([])
        var history: StepHistory {
            StepHistory(thread: "loop-0") { event in self.events.withLock { $0.append(event.words) }
            }
        }
    }

    private func lines(_ history: StepHistory, seconds: Int64) -> [String] {
        let families = StepHistory.families(of: [history], now: seconds * 1000 * Self.ms)
        let bytes = Array(MetricsText(families, .text, .strimzi).joined())
        return String(decoding: bytes, as: UTF8.self).split(separator: "\n")
            .filter { !$0.hasPrefix("#") }.map(String.init)
    }

    @Test func shortStepsRarelyReadTheCPUClock() {
        let worker = Worker()
        var returned = 0
        for _ in 0..<10_000 {
            worker.work(cpuNs: 10_000)
            if worker.end() != nil { returned += 1 }
        }
        #expect(worker.clockReads == 50, "once every 2 ms of 100")
        #expect(returned == 1)
    }

    @Test func aLongStepIsMeasuredWithinTheSampleInterval() throws {
        let worker = Worker()
        for _ in 0..<1999 {
            worker.work(cpuNs: 10_000)
            _ = worker.end()
        }
        worker.work(cpuNs: 60 * Self.ms, waitNs: 900 * Self.ms)
        let step = try #require(worker.end())
        #expect((60 * Self.ms...62 * Self.ms).contains(step.cpuNs))
    }

    @Test func pipelinedRequestsAreOneStepOfTheLongestPart() throws {
        let worker = Worker()
        for (key, ms): (Int16, Int64) in [(18, 20), (16, 30), (0, 20)] {
            worker.work(.frames(apiKey: key, ConnectionID(1)), cpuNs: ms * Self.ms)
        }
        let step = try #require(worker.end())
        #expect(step.cpuNs == 70 * Self.ms && step.work.name == "ListGroups")
        worker.work(.task(.timers), cpuNs: 51 * Self.ms)
        #expect(worker.end()?.work.name == "timers", "a long step is returned after a longer one")
    }

    @Test(arguments: [
        (50, []), (51, ["long-step"]), (500, ["long-step"]), (501, ["thread-stalled"]),
    ])
    func stepsAboveTheThresholdsAreLogged(ms: Int, events: [String]) {
        let log = Log()
        let history = log.history
        history.add(.init(work: .task(.timers), cpuNs: Int64(ms) * Self.ms), client: nil, now: 0)
        #expect(log.events.withLock { $0.map(\.name) } == events)
        #expect(lines(history, seconds: 1).count == [50: 1, 51: 2, 500: 2, 501: 3][ms])
    }

    @Test func aStallNamesItsRequestAndClientForAMinute() {
        let log = Log()
        let history = log.history
        let client = ClientName(principal: "User:alice", clientID: "ui\n")
        let stall = StepMeter.Step(work: .frames(apiKey: 16, ConnectionID(1)), cpuNs: 750 * Self.ms)
        history.add(stall, client: client, now: 0)
        history.add(.init(work: .task(.timers), cpuNs: Self.ms), client: nil, now: 30_000 * Self.ms)
        let counter = #"martlet_long_steps_total{thread="loop-0",request="ListGroups"} 1"#
        #expect(
            lines(history, seconds: 64) == [
                #"martlet_longest_step_cpu_seconds{thread="loop-0"} 0.75"#, counter,
                #"martlet_stall_cpu_seconds{thread="loop-0",request="ListGroups","#
                    + #"principal="User:alice",client_id="ui?"} 0.75"#,
            ])
        #expect(
            lines(history, seconds: 65) == [
                #"martlet_longest_step_cpu_seconds{thread="loop-0"} 0.001"#, counter,
            ])
        let text = log.events.withLock { $0.first?.text } ?? ""
        #expect(
            text.contains("750 ms of CPU time on ListGroups from client id 'ui?' of User:alice"))
    }
}
