import ConnectWorkerCore
import Testing

/// Tests the search for the instance that ends a JVM, with simulated JVMs.
@Suite struct CrashSearchTests {
    /// Tasks whose JVM restarts at once. Time advances in steps of a second.
    private struct Simulation {
        var search = CrashSearch()
        var live: [Int]
        var failed: [Int] = []
        var exits = 0
        private var startedAt: [Int: Int64] = [:]
        private var now: Int64 = 0

        init(tasks: Int) {
            live = []
            for _ in 0..<tasks { live.append(search.add(isTask: true)) }
        }

        var running: [Int] { startedAt.keys.sorted() }

        /// - Parameter crashes: decides from the time for which each task has run.
        mutating func run(
            seconds: Int, _ cause: CrashSearch.Cause = .crash, _ crashes: ([Int: Int64]) -> Bool
        ) {
            for _ in 0..<seconds {
                for task in live where startedAt[task] == nil && !search.holds(task) {
                    search.start(task, at: now)
                    startedAt[task] = now
                }
                now += 1000
                guard crashes(startedAt.mapValues { now - $0 }) else {
                    search.advance(to: now)
                    continue
                }
                search.exited(cause, at: now)
                exits += 1
                startedAt = [:]
                failed += live.filter(search.isConvicted)
                for task in failed { search.remove(task) }
                live.removeAll(where: failed.contains)
            }
        }
    }

    @Test(arguments: 1...20, [1000, 46_000, 170_000] as [Int64])
    func onlyTheCulpritFails(_ culprit: Int, afterMs: Int64) {
        var jvm = Simulation(tasks: 20)
        jvm.run(seconds: 4000) { $0[culprit, default: 0] >= afterMs }
        #expect(jvm.failed == [culprit] && jvm.running == jvm.live)
        #expect(jvm.exits <= (culprit == 20 ? 3 : 9))
    }

    @Test func severalCulpritsFail() {
        var jvm = Simulation(tasks: 12)
        jvm.run(seconds: 2000) { ran in [2, 3, 9].contains { ran[$0] != nil } }
        #expect(jvm.failed.sorted() == [2, 3, 9] && jvm.running == jvm.live)
    }

    @Test(arguments: 1...5) func aCulpritThatPassesATrialIsFound(_ culprit: Int) {
        var jvm = Simulation(tasks: 5)
        while jvm.exits < 2 { jvm.run(seconds: 1) { $0[culprit] != nil } }
        jvm.run(seconds: 6000) { $0[culprit, default: 0] >= 60_000 }
        #expect(jvm.failed == [culprit] && jvm.running == jvm.live)
    }

    @Test func oneOfTwoIncompatibleTasksFails() {
        var jvm = Simulation(tasks: 6)
        jvm.run(seconds: 6000) { $0[2] != nil && $0[5] != nil }
        #expect([[2], [5]].contains(jvm.failed) && jvm.running == jvm.live)
    }

    @Test func rareAndExplainedExitsHoldNoTask() {
        var jvm = Simulation(tasks: 3)
        jvm.run(seconds: 2000) { $0[1, default: 0] >= CrashSearch.stableMs }
        jvm.run(seconds: 100, .unrelated) { _ in true }
        jvm.run(seconds: 1) { _ in false }
        #expect(jvm.failed.isEmpty && jvm.running == [1, 2, 3])
    }

    @Test func signalsNeedMoreEvidence() {
        var jvm = Simulation(tasks: 1)
        jvm.run(seconds: 6, .signal) { _ in true }
        #expect(jvm.failed.isEmpty)
        jvm.run(seconds: 1, .signal) { _ in true }
        #expect(jvm.failed == [1])
    }

    @Test func allTasksRunOnceTheCrashesStop() {
        var jvm = Simulation(tasks: 4)
        jvm.run(seconds: 2) { _ in true }
        jvm.run(seconds: 10) { _ in false }
        #expect(jvm.running == [4])
        jvm.run(seconds: 1) { _ in false }
        #expect(jvm.running == [1, 2, 3, 4] && jvm.failed.isEmpty)
    }

    @Test func anInstanceThatHasEndedSharesTheBlame() {
        var jvm = Simulation(tasks: 2)
        jvm.run(seconds: 2) { _ in true }
        let greedy = jvm.search.add(isTask: true)
        for task in [2, greedy] { jvm.search.start(task, at: 2000) }
        jvm.search.remove(greedy)
        jvm.search.exited(.crash, at: 3000)
        #expect(!jvm.search.isConvicted(2))
    }

    @Test func compilerErrorsNameTheMissingItems() {
        let output = [
            "Picked up JAVA_TOOL_OPTIONS: -Xmx1g",
            "/proc/self/fd/3:9: error: cannot find symbol", "    worker.go();", "          ^",
            "  symbol:   method go()", "  location: variable worker of type Worker",
            "/proc/self/fd/3:12: error: cannot find symbol", "  Gone x;", "  ^",
            "  symbol:   class Gone", "  location: class Host",
            "/proc/self/fd/3:14: error: incompatible types", "    int a = b();", "3 errors",
        ]
        #expect(
            HostCompilation.missingItems(in: output) == [
                "method go() of Worker", "class Gone", "incompatible types, at `int a = b();`",
            ])
        #expect(HostCompilation.missingItems(in: ["Unrecognized option: -Wrong"]).isEmpty)
    }
}
