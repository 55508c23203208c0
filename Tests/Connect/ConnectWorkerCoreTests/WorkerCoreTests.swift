import ConnectWorkerCore
import Testing

/// Drives the core as a shell would, and records its effects.
private struct Driver {
    var core = WorkerCore()
    /// Runs that were started and have not ended, by task.
    var runs: [TaskID: UInt64] = [:]
    var settled: [UInt64: String?] = [:]
    var isPaused: [UInt64: Bool] = [:]
    /// The task configs that a connector returns.
    var tasks: [[String: String]] = [["n": "0"], ["n": "1"]]
    var startFailure: String?
    /// While true, stops are deferred.
    var holdsStops = false
    var heldStops: [UInt64] = []
    var startCount = 0

    /// Carries out effects until there are none.
    mutating func settle() {
        while true {
            let effects = core.takeEffects()
            if effects.isEmpty { return }
            for effect in effects { perform(effect) }
        }
    }

    mutating func perform(_ effect: WorkerCore.Effect) {
        switch effect {
        case .startConnector(let name, _, let number):
            startCount += 1
            let outcome: Result<[[String: String]], RunFailure> =
                startFailure.map { .failure(RunFailure($0)) } ?? .success(tasks)
            if let change = core.connectorStarted(name, number: number, outcome) {
                core.apply(change)
            }
        case .startTask(let id, _, let run, let isPaused):
            #expect(runs[id] == nil, "two runs of \(id)")
            runs[id] = run
            self.isPaused[run] = isPaused
            core.taskIsRunning(run: run, isPaused: isPaused)
        case .pauseTask(let run), .resumeTask(let run):
            let isPaused = effect == .pauseTask(run: run)
            self.isPaused[run] = isPaused
            core.taskIsRunning(run: run, isPaused: isPaused)
        case .stopTask(let run):
            if holdsStops { heldStops.append(run) } else { end(run) }
        case .settled(let waiter, let failure): settled.updateValue(failure, forKey: waiter)
        }
    }

    mutating func end(_ run: UInt64, failure: String? = nil) {
        runs = runs.filter { $0.value != run }
        core.taskEnded(run: run, failure: failure.map(RunFailure.init))
    }

    mutating func apply(_ change: ConfigChange) {
        core.apply(change)
        settle()
    }

    func states(_ name: String) -> [RunState] {
        guard let status = core.status(of: name) else { return [] }
        return [status.connector.state] + status.tasks.map(\.state)
    }
}

@Suite struct WorkerCoreTests {
    private static func running() -> Driver {
        var driver = Driver()
        driver.apply(.connector("c", config: ["v": "1"]))
        return driver
    }

    @Test func connectorsStartWithTheirTasks() {
        var driver = Driver()
        driver.core.apply(.connector("c", config: ["v": "1"]))
        driver.core.whenSettled("c", waiter: 1)
        #expect(driver.states("c") == [.unassigned])
        driver.settle()
        #expect(driver.settled == [1: nil])
        #expect(driver.states("c") == [.running, .running, .running])
        #expect(driver.core.taskConfigs(of: "c")?.count == 2 && driver.core.names == ["c"])
    }

    @Test func pauseKeepsTasksAndStopRemovesThem() {
        var driver = Self.running()
        let runs = driver.runs
        driver.apply(.target("c", .paused))
        #expect(driver.states("c") == [.paused, .paused, .paused])
        driver.apply(.target("c", .started))
        #expect(driver.states("c") == [.running, .running, .running] && driver.runs == runs)
        driver.apply(.target("c", .stopped))
        #expect(driver.states("c") == [.stopped] && driver.runs.isEmpty)
        #expect(driver.core.isStopped("c") && driver.core.taskConfigs(of: "c") == [])
        driver.apply(.target("c", .started))
        #expect(driver.states("c") == [.running, .running, .running])
    }

    @Test func initiallyPausedConnectorStartsTasksOnResume() {
        var driver = Driver()
        driver.apply(.connector("c", config: [:], target: .paused))
        #expect(driver.states("c") == [.paused] && driver.startCount == 0)
        driver.apply(.target("c", .started))
        #expect(driver.states("c") == [.running, .running, .running])
    }

    @Test func rapidPauseAndResumeReachTargetState() {
        var driver = Self.running()
        driver.core.apply(.target("c", .paused))
        driver.core.apply(.target("c", .started))
        driver.settle()
        #expect(driver.states("c") == [.running, .running, .running])
        #expect(driver.isPaused.values.allSatisfy { !$0 })
    }

    @Test func newConfigReplacesTasksAfterTheyStop() {
        var driver = Self.running()
        let old = driver.runs
        driver.holdsStops = true
        driver.core.apply(.connector("c", config: ["v": "2"]))
        driver.core.whenSettled("c", waiter: 9)
        driver.settle()
        #expect(driver.runs == old && driver.heldStops.count == 2 && driver.settled.isEmpty)
        driver.holdsStops = false
        for run in driver.heldStops { driver.end(run) }
        driver.settle()
        #expect(driver.settled == [9: nil] && driver.runs.count == 2)
        #expect(Set(driver.runs.values).isDisjoint(with: old.values))
    }

    @Test func unchangedConfigKeepsTasks() {
        var driver = Self.running()
        let runs = driver.runs
        driver.apply(.connector("c", config: ["v": "1"]))
        #expect(driver.runs == runs && driver.startCount == 2)
    }

    @Test func failedStatePersistsUntilRestart() throws {
        var driver = Self.running()
        driver.end(try #require(driver.runs[TaskID("c", 1)]), failure: "disk full")
        driver.settle()
        #expect(driver.states("c") == [.running, .running, .failed])
        #expect(driver.core.status(of: "c")?.tasks[1].trace == "disk full")
        let plan = try #require(
            driver.core.restartPlan("c", includesTasks: true, onlyFailed: true))
        #expect(plan.connector == false && plan.tasks == [1])
        driver.core.restart("c", connector: false, tasks: plan.tasks)
        #expect(driver.states("c") == [.running, .running, .restarting])
        driver.settle()
        #expect(driver.states("c") == [.running, .running, .running])
    }

    @Test func startFailureNotifiesWaiters() {
        var driver = Driver()
        driver.startFailure = "no such table"
        driver.core.apply(.connector("c", config: [:]))
        driver.core.whenSettled("c", waiter: 1)
        driver.settle()
        #expect(driver.settled == [1: "no such table"] && driver.states("c") == [.failed])
        driver.core.whenSettled("c", waiter: 2)
        driver.settle()
        #expect(driver.settled[2] == .some(nil))
        driver.startFailure = nil
        driver.core.restart("c", connector: true, tasks: [])
        driver.settle()
        #expect(driver.states("c") == [.running, .running, .running])
    }

    @Test func removingConnectorClearsItsState() {
        var driver = Self.running()
        driver.core.recordTopicUse("t", of: "c")
        #expect(driver.core.topics(of: "c") == ["t"])
        driver.holdsStops = true
        driver.core.apply(.removed("c"))
        driver.core.whenSettled("c", waiter: 1)
        driver.settle()
        #expect(driver.core.names.isEmpty && driver.core.status(of: "c") == nil)
        #expect(driver.settled.isEmpty)
        for run in driver.heldStops { driver.end(run) }
        driver.settle()
        #expect(driver.settled == [1: nil] && driver.runs.isEmpty)
        driver.holdsStops = false
        driver.apply(.connector("c", config: [:]))
        #expect(driver.states("c").count == 3 && driver.core.topics(of: "c").isEmpty)
    }

    /// For any order of requests, the last one determines the state and no task runs twice.
    @Test func anyEventOrderReachesTargetState() {
        for seed in 0..<300 as Range<UInt64> {
            var random = SplitMix(seed: seed)
            var driver = Driver()
            driver.apply(.connector("c", config: ["v": "0"]))
            var target = TargetState.started
            for step in 0..<40 {
                driver.holdsStops = Bool.random(using: &random)
                switch Int.random(in: 0..<7, using: &random) {
                case 0: driver.core.apply(.connector("c", config: ["v": "\(step)"]))
                case 1, 2, 3:
                    target = [.started, .paused, .stopped].randomElement(using: &random) ?? target
                    driver.core.apply(.target("c", target))
                case 4: driver.core.restart("c", connector: true, tasks: [0, 1])
                case 5:
                    if let run = driver.runs.values.sorted().first,
                        !driver.heldStops.contains(run)
                    {
                        driver.end(run, failure: "bad luck")
                    }
                default: driver.tasks = Array(repeating: [:], count: 1 + step % 3)
                }
                if Bool.random(using: &random) { driver.settle() }
                if Bool.random(using: &random), let run = driver.heldStops.popLast() {
                    driver.end(run)
                }
            }
            driver.holdsStops = false
            driver.settle()
            for run in driver.heldStops { driver.end(run) }
            driver.core.whenSettled("c", waiter: 1)
            driver.settle()
            #expect(driver.settled[1] != nil, "seed \(seed)")
            let states = driver.states("c")
            let wanted: RunState =
                switch target {
                case .started: .running
                case .paused: .paused
                case .stopped: .stopped
                }
            #expect(states.first == wanted, "seed \(seed)")
            #expect(states.dropFirst().allSatisfy { $0 == wanted || $0 == .failed }, "seed \(seed)")
            #expect(driver.runs.count == states.dropFirst().count { $0 != .failed }, "seed \(seed)")
        }
    }
}
