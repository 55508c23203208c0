import KafkaWire
import Synchronization
import Testing

@testable import LogStorage

final class TestBudget: TailBudget {
    private let limit: Int
    private let used = Mutex(0)
    var usedBytes: Int { used.withLock { $0 } }

    init(_ limit: Int = 32 << 20) { self.limit = limit }

    func take(_ bytes: Int) -> Bool {
        used.withLock {
            guard $0 + bytes <= limit else { return false }
            $0 += bytes
            return true
        }
    }

    func release(_ bytes: Int) { used.withLock { $0 -= bytes } }
}

/// How a test's journal is configured.
struct JournalSetup {
    static let elsewhere = JournalSetup(tails: TestBudget(), path: "/fast/martlet.journal-1")
    var tails: TestBudget?
    var path: String?

    func journal(_ files: MemoryFileSystem, maxBytes: Int, seed: UInt64) throws -> Journal {
        if let path, try files.status(SmallFile.parent(of: path)) == nil {
            try files.createDirectory(SmallFile.parent(of: path))
            try files.syncDirectory("/")
        }
        return Journal(
            in: TestLog.root, elsewhere: path, maxBytes: maxBytes, tails: tails, fileSystem: files,
            seed: seed)
    }
}

extension Journal {
    /// Makes the logs durable as a flush thread does. Returns how many the journal accepted.
    @discardableResult
    func makeDurable(_ logs: [PartitionLog], isAlone: Bool = false) throws -> Int {
        var staged: [(PartitionLog, JournalTicket)] = []
        for log in logs {
            if case .staged(let ticket) = stage(log, isAlone: isAlone) {
                staged.append((log, ticket))
            } else {
                try flush(log)
            }
        }
        let isCommitted = try commit()
        for (log, ticket) in staged {
            if isCommitted { log.complete(ticket) } else { try flush(log) }
        }
        #expect(logs.allSatisfy { $0.durableOffset == $0.logEndOffset })
        return isCommitted ? staged.count : 0
    }

    private func flush(_ log: PartitionLog) throws {
        if let ticket = log.beginFlush() { try log.completeFlush(ticket.run()) }
    }

    func checkpoint(_ logs: [PartitionLog]) throws {
        try beginCheckpoint()
        for log in logs { try log.flush() }
        completeCheckpoint()
    }
}

/// A log directory with a journal, whose logs each have one flushed record, "first".
struct JournaledLogs {
    static let path = "\(TestLog.root)/\(Journal.fileName)"
    let files: MemoryFileSystem
    let journal: Journal
    let logs: [PartitionLog]
    var log: PartitionLog { logs[0] }

    init(count: Int32 = 1, maxBytes: Int = 16 << 20, _ setup: JournalSetup = .init()) throws {
        let files = try TestLog.fileSystem()
        self.files = files
        journal = try setup.journal(files, maxBytes: maxBytes, seed: 1)
        logs = try (0..<count).map { try Self.open(files, $0) }
        try #require(try write("first") == 0)
    }

    static func open(
        _ files: MemoryFileSystem, _ partition: Int32 = 0, in root: String = TestLog.root
    ) throws -> PartitionLog {
        var config = TestLog.config
        config.segmentBytes = 64 << 20
        config.indexIntervalBytes = 1 << 20
        return try PartitionLog.open(
            directory: "\(root)/t-\(partition)",
            topicPartition: TopicPartition(topic: "t", partition: partition),
            topicID: KafkaUUID(high: 7, low: 7), config: config, fileSystem: files,
            recoveryPoint: .zero, logStartOffset: .zero, cleanShutdown: false, now: 1000)
    }

    /// Durably appends a record to each log. Returns how many the journal accepted.
    @discardableResult
    func write(_ value: String, isAlone: Bool = false) throws -> Int {
        for log in logs { try log.append(value) }
        return try journal.makeDurable(logs, isAlone: isAlone)
    }
}

extension PartitionLog {
    func append(_ value: String, epoch: Int32 = 1) throws {
        try append(testBatch([TestRecord(nil, value)]), epoch: epoch, mayDeferWrite: true)
    }

    /// Writes the tail as the writing thread does.
    func writeTail(releasing: Bool) throws {
        if let write = try beginTailWrite() {
            try write.run()
            complete(write)
        }
        if releasing { releaseTail() }
    }

    func values() throws -> [String?] { try allRecords().map { TestRecord($0).value } }
}

extension MemoryFileSystem {
    @discardableResult
    func replayJournal() throws -> JournalReplay.Result? {
        try JournalReplay.run(in: TestLog.root, among: [TestLog.root, "/other"], self)
    }

    /// Returns the values of a log after replay and recovery, which must find no damage.
    func recoveredValues(_ partition: Int32 = 0) throws -> [String?] {
        let result = try replayJournal()
        let log = try JournaledLogs.open(self, partition)
        #expect(result?.damage == nil && result?.setAside ?? [] == [] && log.setAside == nil)
        return try log.values()
    }

    func overwrite(_ path: String, at position: Int, with bytes: [UInt8]) throws {
        // Bytes have no padding.
        try unsafe open(path, .create).write(bytes.span.bytes, at: position)
    }
}
