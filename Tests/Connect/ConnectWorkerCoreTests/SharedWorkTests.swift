import ClientCore
import KafkaWire
import Testing

@testable import ConnectWorkerCore

@Suite struct SharedWorkTests {
    /// Three workers with nine connectors of two tasks each.
    private static func running(delay: Duration = .seconds(300)) -> SharedWork {
        var work = SharedWork(delay: delay)
        for _ in 0..<3 { work.start() }
        for number in 0..<9 { work.log.append(.connector("c\(number)", ["tasks": "2"])) }
        work.pass(.seconds(1))
        return work
    }

    private static func loads(_ work: SharedWork) -> [Int] {
        work.alive.map { work.workers[$0]?.runs.count ?? 0 }
    }

    @Test func assignsTasksEvenly() {
        let work = Self.running()
        #expect(work.runs.count == 18 && work.runs.values.allSatisfy { $0 == 1 })
        #expect(Self.loads(work) == [6, 6, 6])
        #expect(work.alive.map { work.workers[$0]?.group.share.connectors.count } == [3, 3, 3])
    }

    @Test func delaysReassignmentOfLostTasksWithoutStoppingOthers() {
        var work = Self.running()
        let stops = work.workers.mapValues(\.stopCount)
        work.kill("w2")
        work.pass(.seconds(11))
        #expect(work.runs.count == 12)
        let waiting = work.workers["w1"]?.cluster.statuses.tasks.values.filter {
            $0.status.state == .unassigned
        }
        #expect(waiting?.count == 6)
        #expect(waiting?.first?.status.trace?.contains("300000 ms") == true)
        work.pass(.seconds(298))
        #expect(work.runs.count == 12)
        work.pass(.seconds(2))
        #expect(work.runs.count == 18 && Self.loads(work) == [9, 9])
        for id in work.alive { #expect(work.workers[id]?.stopCount == stops[id]) }
    }

    @Test func returningWorkerRegainsTasksImmediately() {
        var work = Self.running()
        let had = work.workers["w2"]?.group.share
        work.kill("w2")
        work.pass(.seconds(11))
        let new = work.start(url: "http://w2/")
        work.pass(.seconds(1))
        #expect(work.workers[new]?.group.share == had && work.runs.count == 18)
    }

    @Test func newWorkerReceivesTasksInTwoRebalances() {
        var work = Self.running()
        work.start()
        work.settle()
        // The tasks revoked from other workers have not stopped yet.
        #expect(work.workers["w4"]?.runs.isEmpty == true && work.runs.count == 18)
        work.pass(.zero)
        #expect(Self.loads(work).sorted() == [4, 4, 5, 5] && work.runs.count == 18)
    }

    @Test func stoppedAndDeletedConnectorsHaveNoTasks() {
        var work = Self.running()
        work.log += [.commit("c1", tasks: 0), .target("c1", .stopped)]
        work.log += [.connector("c2", nil), .target("c2", nil)]
        work.pass(.zero)
        #expect(work.runs.count == 14)
        let board = work.workers["w1"]?.cluster.statuses
        #expect(board?.status(of: "c1")?.connector.status.state == .stopped)
        #expect(board?.status(of: "c1")?.tasks.isEmpty == true && board?.status(of: "c2") == nil)
        work.log.append(.target("c1", .started))
        work.pass(.zero)
        #expect(work.runs.count == 16)
    }

    @Test func rewritesTaskConfigsLeftIncompleteByCompaction() {
        var work = SharedWork()
        work.log = [
            .connector("c", ["tasks": "3"]), .task(TaskID("c", 2), ["n": "old"]),
            .commit("c", tasks: 3),
        ]
        work.start()
        work.pass(.zero)
        #expect(work.runs.count == 3 && work.log.last == .commit("c", tasks: 3))
        #expect(work.log.count == 7)
    }

    /// Despite random worker failures, no task ever runs twice and all tasks eventually run.
    @Test(arguments: 0..<100)
    func everyTaskEventuallyRunsOnExactlyOneWorker(_ seed: Int) {
        var random = SplitMix64(seed: UInt64(seed))
        var work = SharedWork(delay: seed % 4 == 0 ? .zero : .seconds(60))
        work.start()
        for _ in 0..<60 {
            step(&work, &random)
            let doubles = work.runs.filter { $0.value > 1 }
            guard doubles.isEmpty else {
                Issue.record("tasks running on two workers: \(doubles.keys.sorted())")
                return
            }
        }
        if work.alive.isEmpty { work.start() }
        for _ in 0..<12 { work.pass(.seconds(31)) }
        let all = work.workers[work.alive[0]]?.cluster.configured.all
        #expect(Set(work.runs.keys) == all?.tasks, "\(work.log.suffix(12))")
        let loads = Self.loads(work)
        #expect((loads.max() ?? 0) - (loads.min() ?? 0) <= 1, "\(loads)")
    }

    private func step(_ work: inout SharedWork, _ random: inout SplitMix64) {
        let name = "c\(Int.random(in: 0..<6, using: &random))"
        switch Int.random(in: 0..<10, using: &random) {
        case 0: if work.alive.count < 5 { work.start() }
        case 1: if let id = work.alive.randomElement(using: &random) { work.kill(id) }
        case 2:
            if let id = work.alive.randomElement(using: &random) {
                work.endStops(of: id)
                work.leave(id)
            }
        case 3, 4:
            let count = Int.random(in: 0..<5, using: &random)
            work.log.append(.connector(name, ["tasks": "\(count)"]))
        case 5: work.log += [.connector(name, nil), .target(name, nil)]
        case 6: if let id = work.alive.randomElement(using: &random) { work.endStops(of: id) }
        case 7: work.pass(.seconds(Int.random(in: 0..<40, using: &random)))
        default: work.settle()
        }
    }
}
