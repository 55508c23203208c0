import KafkaWire
import Testing

@testable import LogStorage

/// Interrupts scripted workloads at each file system call with a power failure that keeps a legal
/// part of the unsynced data, and checks the recovery.
@Suite struct CrashTests {
    enum Script: String, CaseIterable, CustomTestStringConvertible {
        case append, roll, transactions, truncate, startAnew, delete, compact, compactTransactions
        case restart
        var testDescription: String { rawValue }
    }

    var maxInlineSnapshotProducers = LogConfig().maxInlineSnapshotProducers
    var setup = JournalSetup()

    @Test(arguments: Script.allCases) func recoversWithTailsInMemory(_ script: Script) throws {
        var buffering = self
        buffering.setup = JournalSetup(tails: TestBudget())
        try buffering.recoversFromCrashAtAnyCall(script, journaled: true)
    }

    @Test(arguments: [Script.append, .restart])
    func recoversWithTheJournalElsewhere(_ script: Script) throws {
        var apart = self
        apart.setup = .elsewhere
        try apart.recoversFromCrashAtAnyCall(script, journaled: true)
        try apart.recoversFromCrashDuringRecovery(script, journaled: true)
    }

    @Test(arguments: [
        (Script.roll, true), (.transactions, false), (.truncate, false), (.delete, true),
        (.restart, false),
    ])
    func recoversWithDeferredSnapshots(_ script: Script, journaled: Bool) throws {
        var deferring = self
        deferring.maxInlineSnapshotProducers = 0
        try deferring.recoversFromCrashAtAnyCall(script, journaled: journaled)
    }

    @Test(arguments: Script.allCases, [false, true])
    func recoversFromCrashAtAnyCall(_ script: Script, journaled: Bool) throws {
        var tally = PowerCutTally()
        while try run(
            script, journaled, until: tally.calls,
            { files, checks in
                let cuts = PowerCuts(of: files, limit: PowerCutTally.limit)
                try check(files.afterKill(), tally.calls, "nothing lost", checks)
                for (number, left) in cuts.enumerated() {
                    try check(left, tally.calls + number + 1, "power cut \(number)", checks)
                }
                tally.add(cuts)
            })
        {}
        #expect(
            tally.calls > (setup.tails == nil ? 40 : 20), "the workload makes file system calls")
        tally.report("\(script)\(journaled ? ", journaled" : "")")
    }

    #if DEBUG
        @Test(arguments: [
            (PlantedBug.unsyncedJournal, Script.append), (.unnamedJournal, .append),
            (.overwrittenJournal, .append), (.unjournaledRoll, .roll),
            (.replayedTruncation, .truncate), (.droppedJournalEntries, .truncate),
            (.replayedClosedSegment, .compact),
        ])
        func findsPlantedJournalBug(_ bug: PlantedBug, _ script: Script) {
            withKnownIssue {
                try PlantedBug.$active.withValue(bug) {
                    try recoversFromCrashAtAnyCall(script, journaled: true)
                }
            }
        }
    #endif

    /// Runs the follow-up checks for only one case in eight, because they barely depend on which
    /// data was lost.
    private func check(
        _ left: MemoryFileSystem, _ number: Int, _ loss: String, _ checks: CrashChecks
    ) throws {
        if number % 8 == 0 {
            try checks.recover(left, loss)
        } else {
            try checks.recoverOnce(left, loss)
        }
    }

    /// Crashes at each call of a recovery. The first crash is tried at every 37th call of the
    /// script, or at every call if `POWER_CUTS` is set.
    @Test(arguments: Script.allCases, [false, true])
    func recoversFromCrashDuringRecovery(_ script: Script, journaled: Bool) throws {
        let step = PowerCutTally.isThorough ? 1 : 37
        var count = script.rawValue.utf8.count % step
        while try run(
            script, journaled, until: count,
            { files, checks in
                try crashRecovery(of: files.afterPowerCut(seed: UInt64(count)), checks)
            })
        {
            count += step
        }
    }

    private func crashRecovery(of files: MemoryFileSystem, _ checks: CrashChecks) throws {
        for count in 0..<1000 {
            let attempt = files.afterKill()
            attempt.fail(.init(after: count, isPermanent: true, partialBytes: .max))
            do {
                let log = try TestLog.open(attempt, checks.config, now: checks.now)
                try log.flush()
                return
            } catch is LogError {
                let inner = CrashChecks(
                    expected: checks.expected, config: checks.config, now: checks.now,
                    place: "\(checks.place), recovery's call \(count)")
                try inner.recover(attempt.afterPowerCut(seed: UInt64(count)), "some lost")
            }
        }
        Issue.record("recovery never completes, \(checks.place)")
    }

    /// Runs the script up to file system call number `count`. Returns false if it makes fewer
    /// calls.
    private func run(
        _ script: Script, _ journaled: Bool, until count: Int,
        _ check: (MemoryFileSystem, CrashChecks) throws -> Void
    ) throws -> Bool {
        let files = try TestLog.fileSystem()
        var config = TestLog.config
        script.configure(&config)
        config.maxInlineSnapshotProducers = maxInlineSnapshotProducers
        let workload = try CrashWorkload(files, config, journaled: journaled, setup)
        try workload.flush()
        files.fail(.init(after: count, isPermanent: true, partialBytes: .max))
        var fault: FileError?
        do {
            try script.run(workload)
        } catch let error as FileError {
            fault = error
        } catch LogError.io(let error), AppendError.io(let error), CleanerError.io(let error) {
            fault = error
        } catch LogError.failed(let error)
            where error.path.hasSuffix(".snapshot") || setup.tails != nil
        {
            // A flush that cannot create a deferred snapshot's file, or write the tail, fails the
            // log before it runs.
            fault = error
        }
        files.fail(nil)
        let call = fault.map { "\($0.operation) \($0.path)" } ?? "none"
        let checks = CrashChecks(
            expected: workload.expected, config: config, now: workload.now,
            place: "\(script) at call \(count), \(call)")
        try check(files, checks)
        return fault != nil
    }
}

extension CrashTests.Script {
    func configure(_ config: inout LogConfig) {
        switch self {
        case .append: config.segmentBytes = 1 << 20
        case .compact, .compactTransactions:
            config.compact = true
            config.delete = false
            config.deleteRetentionMs = 100
            config.segmentBytes = 400
        case .delete: config.retentionMs = 50
        case .roll, .transactions, .truncate, .startAnew, .restart: break
        }
    }

    func run(_ log: CrashWorkload) throws {
        switch self {
        case .append, .roll: try append(log)
        case .transactions: try transact(log)
        case .truncate: try truncate(log)
        case .startAnew: try startAnew(log)
        case .delete: try delete(log)
        case .compact: try compact(log)
        case .compactTransactions: try compactTransactions(log)
        case .restart: try restart(log)
        }
    }

    private func append(_ log: CrashWorkload) throws {
        for round in 0..<18 {
            try log.append([("a", "\(round)"), ("b", "\(round)")], as: 1)
            if round % 2 == 0 { try log.append([("c", String(repeating: "x", count: 90))]) }
            if round % 4 == 3 { try log.flush() }
            if round % 6 == 5 { try log.checkpoint() }
            if round % 7 == 6 { log.beginEpoch() }
            log.pass(5)
        }
    }

    private func transact(_ log: CrashWorkload) throws {
        for round in 0..<8 {
            try log.append([("a", "\(round)")], as: 1, transactional: true)
            try log.append([("b", "\(round)")], as: 2, transactional: true)
            try log.append([("c", "\(round)")], as: 3)
            try log.end(1, commit: round % 2 == 0)
            if round % 3 == 2 { try log.flush() }
            try log.end(2, commit: round % 3 == 0)
            if round % 4 == 3 { try log.checkpoint() }
        }
    }

    private func truncate(_ log: CrashWorkload) throws {
        for round in 0..<4 {
            for number in 0..<5 { try log.append([("k", "\(round) \(number)")], as: 1) }
            try log.flush()
            try log.checkpoint()
            try log.append([("lost", "\(round)")])
            try log.truncate(to: log.expectedEnd + Int64(-3 - round))
            log.beginEpoch()
            for number in 0..<3 { try log.append([("other", "\(round) \(number)")]) }
            if round % 2 == 1 { try log.flush() }
        }
    }

    /// Restarts the log as a follower does when its leader has deleted all the follower's offsets.
    private func startAnew(_ log: CrashWorkload) throws {
        for round in 0..<3 {
            for number in 0..<4 { try log.append([("k", "\(round) \(number)")]) }
            try log.flush()
            try log.checkpoint()
            try log.append([("lost", "\(round)")])
            try log.startAnew(at: log.expectedEnd + 10)
            log.beginEpoch()
        }
    }

    private func delete(_ log: CrashWorkload) throws {
        for round in 0..<5 {
            for number in 0..<4 {
                try log.append([("k", "\(round) \(number)"), ("l", "\(number)")], as: 1)
            }
            try log.flush()
            log.pass(30)
            if round % 2 == 0 {
                try log.deleteRecords(before: log.expectedEnd - 5)
            } else {
                try log.checkpoint()
            }
            try log.retain()
        }
    }

    private func compact(_ log: CrashWorkload) throws {
        for round in 0..<3 {
            for number in 0..<6 {
                let key = ["a", "b", "c"][number % 3]
                try log.append([(key, "\(round) \(number)"), ("d\(number)", "\(round)")], as: 1)
            }
            try log.append([("d\(round)", nil), ("d\(round + 3)", nil)])
            try log.append([("only\(round)", "x")])
            try log.compact()
            log.pass(80)
        }
    }

    private func compactTransactions(_ log: CrashWorkload) throws {
        for round in 0..<2 {
            for number in 0..<3 {
                try log.append([("a", "\(round) \(number)")], as: 1, transactional: true)
                try log.append([("b", "\(round) \(number)")], as: 2, transactional: true)
                try log.end(1, commit: number % 2 == 1)
                try log.end(2, commit: number % 2 == 0)
                try log.append([("c", "\(round) \(number)")])
            }
            try log.compact()
            log.pass(80)
        }
    }

    private func restart(_ log: CrashWorkload) throws {
        for round in 0..<4 {
            for number in 0..<4 {
                try log.append([("k", "\(round) \(number)")], as: 1, transactional: number == 3)
            }
            try log.end(1, commit: false)
            if round % 2 == 0 { try log.restartAfterKill() } else { try log.flush() }
            try log.checkpoint()
        }
    }
}
