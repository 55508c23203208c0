import ConnectWorkerCore
import Logging
import TestSupport
import Testing

@testable import MartletConnect

@Suite struct AccessHistoryTests {
    private let denial = AccessDenied("wrong password")
    private let start = ContinuousClock.now

    @Test func aTaskThatNeverHadAccessFailsAtTheLimit() throws {
        let access = AccessHistory()
        let limit = start + AccessHistory.initialTimeout
        #expect(access.resolve(denial, now: start) is RetriableError)
        #expect(access.resolve(denial, now: limit - .milliseconds(1)) is RetriableError)
        let failure = try #require(access.resolve(denial, now: limit) as? RunFailure)
        #expect(failure.trace.hasPrefix("wrong password"))
    }

    @Test func aTaskThatHadAccessRetriesWithoutALimit() {
        let access = AccessHistory()
        #expect(access.resolve(denial, now: start) is RetriableError)
        access.confirm()
        for days in 0...2 {
            #expect(access.resolve(denial, now: start + .seconds(days * 86_400)) is RetriableError)
        }
        #expect(access.resolve(RunFailure("other")) is RunFailure)
    }
}

@Suite struct ResponseWatchTests {
    @Test func aLongWaitIsInTheStatusUntilItEnds() async throws {
        let task = TaskContext(id: TaskID("c", 0), log: Logger(label: "test"))
        let watch = ResponseWatch(task, of: "the database", threshold: .milliseconds(12))
        try await watch.during {
            try await eventually { task.retries.set(nil, of: "the database") }
            task.reportError("the check has removed the error", of: "the database")
        }
        #expect(!task.retries.set(nil, of: "the database"))
    }
}
