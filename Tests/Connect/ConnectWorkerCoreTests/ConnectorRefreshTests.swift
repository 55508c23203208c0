import Testing

@testable import ConnectWorkerCore

@Suite struct ConnectorRefreshTests {
    private var core = WorkerCore()
    private let tasks = [["n": "0"]]

    /// Returns the number of the connector start among the new effects, if there is one.
    private mutating func takeStart() -> UInt64? {
        for case .startConnector(_, _, let number) in core.takeEffects() { return number }
        return nil
    }

    /// Starts a connector with one task, and returns the number of that start.
    private mutating func start() throws -> UInt64 {
        core.apply(.connector("c", config: [:]))
        let start = takeStart()
        let number = try #require(start)
        #expect(!core.isRefreshing("c"))
        if let change = core.connectorStarted("c", number: number, .success(tasks)) {
            core.apply(change)
        }
        return number
    }

    private mutating func refresh(after number: UInt64) throws -> UInt64 {
        core.refresh("c", after: number)
        let start = takeStart()
        return try #require(start)
    }

    @Test mutating func failedRefreshKeepsTasksAndBacksOff() throws {
        var number = try start()
        var delays: [Duration?] = []
        for _ in 0..<8 {
            number = try refresh(after: number)
            #expect(core.isRefreshing("c"))
            let retry = core.connectorIsRetrying("c", number: number, error: "down", configs: nil)
            delays.append(retry?.delay)
        }
        #expect(delays == [1, 2, 4, 8, 16, 32, 60, 60].map { .seconds($0) })
        #expect(core.status(of: "c")?.connector.isRetrying == true)
        #expect(core.taskConfigs(of: "c") == tasks)
        number = try refresh(after: number)
        let change = core.connectorStarted("c", number: number, .success(tasks))
        #expect(change == nil && core.status(of: "c")?.connector == RunStatus(.running))
    }

    @Test mutating func incompleteTasksRunAndKeepTheirError() throws {
        let number = try refresh(after: try start())
        let retry = core.connectorIsRetrying("c", number: number, error: "b", configs: [[:], [:]])
        core.apply(try #require(retry?.change))
        #expect(core.taskConfigs(of: "c")?.count == 2)
        #expect(core.status(of: "c")?.connector.trace?.hasSuffix(": b") == true)
    }

    @Test mutating func refreshDuringPauseHappensAtResume() throws {
        let number = try start()
        core.apply(.target("c", .paused))
        core.refresh("c", after: number)
        let whilePaused = takeStart()
        core.apply(.target("c", .started))
        let afterwards = takeStart()
        #expect(whilePaused == nil && afterwards != nil)
    }

    @Test mutating func newConfigMayFailAgain() throws {
        _ = try start()
        core.apply(.connector("c", config: ["k": "v"]))
        #expect(!core.isRefreshing("c"))
    }
}
