import ClientCore
import KafkaConfig
import Testing

@testable import ConnectWorkerCore

@Suite struct FencingTests {
    /// A worker that has read the given config records and runs all their connectors and tasks.
    private struct Reader {
        var cluster = ClusterCore(workerID: "a:1")
        var core = WorkerCore(share: WorkSet())
        private var offset: Int64 = 0

        init(_ records: ConfigRecord...) { for record in records { read(record) } }

        mutating func read(_ record: ConfigRecord) {
            cluster.read(record, at: offset, &core)
            offset += 1
        }

        mutating func setTasks(_ count: Int) {
            for number in 0..<count { read(.task(TaskID("c", number), ["n": "\(number)"])) }
            read(.commit("c", tasks: count))
        }

        /// The number of tasks that the leader fences, and the task count that it then records.
        var round: [Int]? { cluster.fencing(of: "c").map { [$0.fenced, $0.recorded] } }
    }

    @Test func fencesPreviousTasksOncePerGeneration() {
        var reader = Reader(.connector("c", ["name": "c"]))
        #expect(reader.round == nil)
        reader.setTasks(3)
        #expect(reader.round == [0, 3], "no previous tasks need fencing")
        reader.read(.fencing("c", tasks: 3))
        #expect(reader.round == nil)
        reader.setTasks(1)
        #expect(reader.round == [3, 1])
        let generation = reader.cluster.fencing(of: "c")?.generation
        reader.setTasks(2)
        #expect(
            reader.round == [3, 2] && reader.cluster.fencing(of: "c")?.generation != generation)
    }

    @Test func singleTaskFencesItsPredecessor() {
        var reader = Reader(.connector("c", ["name": "c"]), .fencing("c", tasks: 1))
        reader.setTasks(1)
        #expect(reader.round == [0, 1])
    }

    @Test func fencesTasksOfStoppedOrDeletedConnector() {
        var reader = Reader(.connector("c", ["name": "c"]))
        reader.setTasks(2)
        reader.read(.fencing("c", tasks: 2))
        reader.read(.commit("c", tasks: 0))
        #expect(reader.round == [2, 0])
        reader.read(.connector("c", nil))
        reader.read(.connector("c", ["name": "c"]))
        reader.setTasks(1)
        #expect(reader.round == [2, 1])
    }

    @Test func runIsCurrentUntilTaskIsReplacedOrRevoked() throws {
        func run(_ reader: inout Reader) throws -> UInt64 {
            let share = WorkSet(connectors: [], tasks: [TaskID("c", 0)])
            reader.core.own(share)
            let runs = reader.core.takeEffects().compactMap { effect in
                if case .startTask(_, _, let run, _) = effect { run } else { nil }
            }
            return try #require(runs.first)
        }
        var reader = Reader(.connector("c", ["name": "c"]))
        reader.setTasks(1)
        let first = try run(&reader)
        #expect(reader.core.isWanted(run: first) && !reader.core.isWanted(run: first + 1))
        var other = reader
        other.core.own(WorkSet())
        #expect(!other.core.isWanted(run: first))
        reader.setTasks(1)
        #expect(!reader.core.isWanted(run: first))
        reader.core.taskEnded(run: first, failure: nil)
        #expect(reader.core.isWanted(run: try run(&reader)))
    }

    @Test func ignoresFailureFromFencedWorker() {
        var board = StatusStore()
        let id = TaskID("c", 0)
        func status(_ state: RunState, _ worker: String, _ generation: Int32) -> StatusRecord {
            .task(id, AssignedStatus(RunStatus(state), workerID: worker, generation: generation))
        }
        board.read(status(.running, "b", 5))
        board.read(status(.failed, "a", 4))
        #expect(board.tasks[id]?.status.state == .running)
        board.read(status(.failed, "b", 5))
        #expect(board.tasks[id]?.status.state == .failed)
    }
}

@Suite struct SourceTransactionTests {
    private static let start = ClientInstant(nanoseconds: 0)

    @Test func transactionCommitsLastOffsetOfEachPartition() {
        var transaction = SourceTransaction<String, Int, String>(.poll)
        #expect(!transaction.isDue(Self.start))
        for (place, record) in [("a", 1), ("b", 5), ("a", 2)].enumerated() {
            let found = transaction.add(
                "\(record)", of: record.0, at: record.1, now: Self.start)
            #expect(found == place)
        }
        #expect(transaction.isDue(Self.start))
        #expect(transaction.positions.map { "\($0.partition)\($0.position)" } == ["a2", "b5"])
        #expect(transaction.finish().count == 3)
        #expect(transaction.records.isEmpty && transaction.positions.isEmpty)
        #expect(!transaction.isDue(Self.start + .seconds(3600)))
    }

    @Test func intervalStartsWithFirstRecord() {
        var transaction = SourceTransaction<String, Int, Int>(.interval(.seconds(2)))
        _ = transaction.add(1, of: "a", at: 1, now: Self.start + .seconds(1))
        _ = transaction.add(2, of: "a", at: 2, now: Self.start + .seconds(2))
        #expect(!transaction.isDue(Self.start + .milliseconds(2999)))
        #expect(transaction.isDue(Self.start + .seconds(3)))
    }

    private static let worker = [
        "bootstrap.servers": "a:1", "key.converter": "x", "value.converter": "x",
        "group.id": "g", "config.storage.topic": "c", "offset.storage.topic": "o",
        "status.storage.topic": "s", "offset.flush.interval.ms": "7000",
    ]

    @Test(arguments: [
        ([:], TransactionBoundary.poll), (["transaction.boundary": "POLL"], .poll),
        (["transaction.boundary": "interval"], .interval(.seconds(7))),
        (
            ["transaction.boundary": "Interval", "transaction.boundary.interval.ms": "20"],
            .interval(.milliseconds(20))
        ),
        (["transaction.boundary": "interval", "transaction.boundary.interval.ms": "0"], .poll),
    ])
    func parsesTransactionBoundaries(_ config: [String: String], _ boundary: TransactionBoundary)
        throws
    {
        let settings = try WorkerSettings(Self.worker, .distributed)
        #expect(TransactionBoundary(config, worker: settings) == boundary)
    }

    // MARK: Settings

    @Test func onlyDistributedWorkersSupportExactlyOnce() throws {
        let key = "exactly.once.source.support"
        #expect(try WorkerSettings(Self.worker, .distributed).exactlyOnceSources == .disabled)
        for (text, value) in [("preparing", ExactlyOnceSources.preparing), ("ENABLED", .enabled)] {
            let settings = try WorkerSettings(Self.worker.merging([key: text]) { $1 }, .distributed)
            #expect(settings.exactlyOnceSources == value)
            let alone = Self.worker.merging([key: text, "offset.storage.file.filename": "f"]) { $1 }
            let error = #expect(throws: ConfigError.self) { try WorkerSettings(alone) }
            #expect(error?.description.contains("\(key)") == true)
            #expect(error?.description.contains("connect-distributed") == true)
        }
        #expect(throws: ConfigError.self) {
            try WorkerSettings(Self.worker.merging([key: "on"]) { $1 }, .distributed)
        }
    }

    @Test(
        arguments: [
            (ExactlyOnceSources.enabled, true, "required", "poll", []),
            (.enabled, nil, "requested", "interval", []),
            (.enabled, false, "REQUIRED", "poll", ["exactly.once.support"]),
            (.enabled, nil, "required", "poll", ["exactly.once.support"]),
            (.preparing, true, "required", "poll", ["exactly.once.support"]),
            (.disabled, true, "requested", "connector", []),
            (.enabled, true, "required", "connector", ["transaction.boundary"]),
        ] as [(ExactlyOnceSources, Bool?, String, String, [String])])
    func rejectsUnsupportedExactlyOnceRequirements(
        _ worker: ExactlyOnceSources, _ delivers: Bool?, _ support: String, _ boundary: String,
        _ keys: [String]
    ) {
        let config = ["exactly.once.support": support, "transaction.boundary": boundary]
        #expect(worker.errors(in: config, delivers: delivers).map(\.key) == keys)
    }
}
