import Testing

@testable import ConnectWorkerCore

/// Tests which status records a worker repeats.
@Suite struct StatusWriteTests {
    private static let id = TaskID("c", 0)

    private static func task(
        _ state: RunState, on worker: String = "a", generation: Int32 = 5, trace: String? = nil
    ) -> StatusRecord {
        let status = RunStatus(state, trace: trace)
        return .task(id, AssignedStatus(status, workerID: worker, generation: generation))
    }

    /// Worker `a` in generation 5, whose task is running.
    private struct Owner {
        var cluster = ClusterCore(workerID: "a")
        var core = WorkerCore(share: WorkSet())

        init() {
            let records: [ConfigRecord] = [
                .connector("c", [:]), .task(id, [:]), .commit("c", tasks: 1),
            ]
            for (offset, record) in records.enumerated() {
                cluster.read(record, at: Int64(offset), &core)
            }
            assign(WorkSet(tasks: [id]), generation: 5)
            for case .startTask(_, _, let run, _) in core.takeEffects() {
                core.taskIsRunning(run: run, isPaused: false)
            }
            for record in writes() { cluster.read(record) }
        }

        mutating func assign(_ share: WorkSet, generation: Int32) {
            cluster.assigned(GroupAssignment(number: 1, share: share, generation: generation))
            _ = writes()
        }

        mutating func writes() -> [StatusRecord] {
            cluster.update(&core).compactMap { if case .write(let one) = $0 { one } else { nil } }
        }
    }

    @Test func repeatsOnlyTheLastRecordOfAKey() {
        let topic = StatusRecord.topic("t", connector: "c", found: (0, 1))
        var queue = StatusQueue()
        for record in [Self.task(.running), topic, Self.task(.paused)] { queue.add(record) }
        let batch = queue.take { _ in true }
        #expect(batch == [Self.task(.running), topic, Self.task(.paused)])
        queue.add(Self.task(.failed))
        queue.finish(batch.map { ($0, false) })
        let retry = queue.take { _ in true }
        #expect(retry == [topic, Self.task(.failed)])
    }

    @Test func doesNotRepeatARecordThatALaterWriteOrEventHasReplaced() {
        var queue = StatusQueue()
        queue.finish([(Self.task(.running), false), (Self.task(.failed), true)])
        let replaced = queue.take { _ in true }
        queue.finish([(Self.task(.running), false)])
        let outdated = queue.take { _ in false }
        #expect(replaced.isEmpty && outdated.isEmpty)
    }

    @Test(arguments: [0, 1]) func truncatesATraceBeyondTheLimit(excess: Int) {
        let longest = String(repeating: "x", count: StatusQueue.maxTraceBytes)
        var queue = StatusQueue()
        queue.add(Self.task(.failed, trace: longest + String(repeating: "y", count: excess)))
        let isCut = queue.take { _ in true } == [Self.task(.failed, trace: longest)]
        #expect(isCut)
    }

    @Test func aStatusIsCurrentUntilAnotherWorkerMayOwnTheTask() {
        var owner = Owner()
        #expect(owner.cluster.isCurrent(Self.task(.failed)))
        #expect(!owner.cluster.isCurrent(Self.task(.unassigned, on: "b", generation: 4)))
        owner.assign(WorkSet(), generation: 6)
        #expect(!owner.cluster.isCurrent(Self.task(.failed)))
        #expect(owner.cluster.isCurrent(Self.task(.unassigned, generation: 6)))
        owner.cluster.read(Self.task(.paused, on: "b", generation: 7))
        #expect(!owner.cluster.isCurrent(Self.task(.unassigned, generation: 6)))
    }

    @Test func aTombstoneIsCurrentOnlyWhileItsTaskDoesNotExist() {
        var owner = Owner()
        let topic = StatusRecord.topic("t", connector: "c", found: (0, 1))
        let records = [.task(Self.id, nil), Self.task(.running), topic]
        #expect(records.map(owner.cluster.isCurrent) == [false, true, true])
        owner.cluster.read(.connector("c", nil), at: 3, &owner.core)
        #expect(records.map(owner.cluster.isCurrent) == [true, false, false])
    }

    @Test func theOwnerCorrectsALateRecordButNotANewerOne() {
        var owner = Owner()
        owner.cluster.read(Self.task(.paused, on: "b", generation: 4))
        let correction = owner.writes()
        #expect(correction == [Self.task(.running)])
        owner.cluster.read(Self.task(.running))
        owner.cluster.read(Self.task(.running, on: "b", generation: 6))
        let later = owner.writes()
        #expect(later.isEmpty)
    }

    @Test func republishesItsStatusesForARecreatedTopic() {
        var owner = Owner()
        owner.cluster.republishStatuses()
        let writes = owner.writes()
        #expect(writes == [Self.task(.running)])
    }
}
