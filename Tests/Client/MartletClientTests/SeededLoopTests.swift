import Foundation
import KafkaWire
import MartletClient
import TestSupport
import Testing

/// Runs the loops of the guide in members that are slow, fail, pause, and come and go.
///
/// `CLIENT_SEEDS=1...300` selects the seeds. A seed fixes the accidents, but not their timing.
@Suite(.cluster, .timeLimit(.minutes(5))) struct SeededLoopTests {
    private static let seeds: [UInt64] = {
        let text = ProcessInfo.processInfo.environment["CLIENT_SEEDS"] ?? "1...2"
        let ends = text.split(separator: ".").compactMap { UInt64($0) }
        return Array((ends.first ?? 1)...(ends.last ?? 1))
    }()

    @Test(arguments: [GroupProtocol.classic, .consumer], seeds)
    func nothingIsLostAndTransactionsRepeatNothing(kind: GroupProtocol, seed: UInt64) async throws {
        try await withThrowingTaskGroup(of: Void.self) { runs in
            for loop in CopyRun.Loop.allCases {
                runs.addTask { try await CopyRun(loop, kind, seed: seed).check() }
            }
            try await runs.waitForAll()
        }
    }
}

/// Copies a topic with one of the guide's loops.
private struct CopyRun: Sendable {
    enum Loop: CaseIterable { case automaticCommits, commitAfter, exactlyOnce }
    private struct Accident: Error {}

    private static let count = 240
    private let loop: Loop
    private let kind: GroupProtocol
    private let seed: UInt64
    private let input: NumberedTopic
    private let output: NumberedTopic
    private let random: Shared<SplitMix64>
    /// Whether bodies no longer fail or take time.
    private let isCalm = Shared(false)
    private let copied = Shared(0)
    private let consumers = Shared<[Int: Consumer]>([:])

    init(_ loop: Loop, _ kind: GroupProtocol, seed: UInt64) async throws {
        self.loop = loop
        self.kind = kind
        self.seed = seed
        input = try await NumberedTopic("\(loop)", partitions: 4, count: Self.count / 4, batch: 5)
        output = try await NumberedTopic("\(loop)-out")
        random = Shared(SplitMix64(seed: seed))
    }

    private func draw(_ limit: Int) -> Int {
        var value = 0
        random.update { value = Int.random(in: 0..<limit, using: &$0) }
        return value
    }

    func check() async throws {
        var members = [0: Task { try await member(0) }]
        try await eventually { copied.value > 0 }
        for step in 1...12 {
            try await Task.sleep(for: .milliseconds(draw(400)))
            let id = members.keys.sorted()[draw(members.count)]
            let consumer = consumers.value[id]
            switch draw(6) {
            case 0, 1: members[step] = Task { try await member(step) }
            case 2:
                if draw(2) == 0 { members[id]?.cancel() } else { await consumer?.close() }
                members[step] = Task { try await member(step) }
            case 3: members[id]?.cancel()
            default: try await pause(consumer)
            }
        }
        isCalm.update { $0 = true }
        members[13] = Task { try await member(13) }
        let admin = try Admin(bootstrap: input.cluster.bootstrap)
        try await eventually { try await input.committed(through: admin) == Self.count }
        for member in members.values { member.cancel() }
        for member in members.values { try await member.value }
        let numbers = try await output.numbers()
        let result = loop == .exactlyOnce ? numbers : Set(numbers).sorted()
        #expect(result == Array(0..<Self.count), "\(loop), \(kind), seed \(seed)")
    }

    private func pause(_ consumer: Consumer?) async throws {
        guard let consumer else { return }
        // A rebalance can take a partition at any time.
        for id in consumer.assignment where draw(3) > 0 { try? consumer.pause([id]) }
        try await Task.sleep(for: .milliseconds(draw(200)))
        for id in consumer.paused { try? consumer.resume([id]) }
    }

    /// Takes time, and sometimes fails.
    private func work() async throws {
        copied.update { $0 += 1 }
        guard !isCalm.value else { return }
        try await Task.sleep(for: .milliseconds(draw(40)))
        if draw(50) == 0 { throw Accident() }
    }

    private func member(_ id: Int) async throws {
        var reading = try input.settings(kind)
        reading.group?.commitsAutomatically = loop == .automaticCommits
        reading.group?.commitInterval = .milliseconds(150)
        if seed % 2 == 0 { reading.group?.assignors = [.cooperativeSticky] }
        var writing = ProducerSettings(network: reading.network)
        if loop == .exactlyOnce { writing.transactionalID = "\(input.group)-\(id)" }
        writing.transactionTimeout = .seconds(30)
        do {
            try await withProducer(writing, logger: input.log.logger) { producer in
                try await withConsumer(reading, logger: input.log.logger) { consumer in
                    consumers.update { $0[id] = consumer }
                    try consumer.subscribe(to: [input.name])
                    while true {
                        do { return try await copy(consumer, producer) } catch is Accident {
                            try consumer.rewind()
                        }
                    }
                }
            }
        } catch {
            // Only an accident that ends the member may end its loop with an error.
            let isClosed = error as? ClientError == .closed
            guard isClosed || Task.isCancelled else { throw error }
        }
    }

    private func copy(_ consumer: Consumer, _ producer: Producer) async throws {
        func copy(of record: ConsumerRecord) async throws -> ProducerRecord {
            try await work()
            return ProducerRecord(topic: output.name, value: record.value)
        }
        switch loop {
        case .automaticCommits:
            for try await record in consumer.records { try await producer.send(copy(of: record)) }
        case .commitAfter:
            for try await batch in consumer.batches {
                for record in batch.records { try await producer.enqueue(copy(of: record)) }
                try await producer.flush()
                try await consumer.commit(after: batch)
            }
        case .exactlyOnce:
            for try await batch in consumer.batches {
                try await producer.withTransaction { transaction in
                    for record in batch.records { try await transaction.enqueue(copy(of: record)) }
                    try await transaction.sendOffsets(after: batch, of: consumer)
                }
            }
        }
    }
}
