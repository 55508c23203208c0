import KafkaProtocol
import KafkaWire
import Testing

@testable import SharePartitions

/// Compares a share-partition with a model that has one entry for each record.
@Suite struct ModelTests {
    @Test(arguments: 0..<48 as Range<UInt64>) func agreesWithTheModel(seed: UInt64) throws {
        let run = ModelRun(seed: seed)
        for _ in 0..<300 { try run.step() }
        try run.drain()
    }

    @Test func runTableAgreesWithAnArray() {
        var random = SplitMix64(seed: 1)
        var table = RunTable(start: 0)
        var states = [RecordRun.State](repeating: .ready, count: 3000)
        for round in 0..<6000 {
            let start = Int.random(in: 0..<2990, using: &random)
            let offsets = start..<start + Int.random(in: 1...3, using: &random)
            let choices: [RecordRun.State] =
                round < 3000 ? [.ready, .blocked, .archiving] : [.finished]
            let state = choices[Int.random(in: choices.indices, using: &random)]
            table.update(Int64(offsets.lowerBound)..<Int64(offsets.upperBound), in: .all) {
                $0.state = state
            }
            for index in offsets where states[index] != .finished { states[index] = state }
            guard round % 500 == 499 else { continue }
            var seen = [RecordRun.State](repeating: .finished, count: 3000)
            table.visit(.all) { run in
                for offset in run.offsets.clamped(to: 0..<3000) { seen[Int(offset)] = run.state }
                return true
            }
            #expect(seen == states && table.total(.blocked) == states.count { $0 == .blocked })
        }
    }
}

private final class ModelRun {
    private struct Entry {
        let key: UInt64
        var dueMs: Int64
        /// The time by which a backoff has ended, with its jitter.
        var latestDueMs: Int64
        var count: Int16 = 0
        var holder: ShareMemberID?
        var deadlineMs: Int64 = 0
        var isFinished = false
    }

    private var random: SplitMix64
    private let queue: Queue
    private let settings: ShareSettings
    private var entries: [Entry] = []
    private var delays: [Int64] = []
    private var nowMs: Int64 { queue.now.monotonicMs }

    init(seed: UInt64) {
        random = SplitMix64(seed: seed)
        queue = Queue {
            $0.maxRecordLocks = 40
            $0.lockDurationMs = 500
            $0.backoffMultiplier = 1
            $0.ordersByKey = seed & 1 != 0
            $0.backoffMs = seed & 2 != 0 ? 100 : 0
            $0.maxHeaderDelayMs = seed & 4 != 0 ? 1000 : 0
            $0.deliveryCountLimit = seed & 8 != 0 ? 2 : 5
        }
        settings = queue.core.settings
    }

    private func number(_ range: ClosedRange<Int64>) -> Int64 { .random(in: range, using: &random) }

    func step() throws {
        let member = number(1...3)
        switch number(0...19) {
        case 0...2: append()
        case 3...8: try fetch(member)
        case 9...15: try acknowledge(member)
        case 16, 17: advance(number(0...200))
        case 18:
            queue.disconnect(member)
            for index in entries.indices where entries[index].holder == member { fail(index) }
        default: if number(0...1) == 0 { changeLeader() } else { deleteRecords() }
        }
        let start = entries.firstIndex { !$0.isFinished } ?? entries.count
        try #require(queue.core.startOffset == Int64(start))
        try #require(queue.status.inFlight == Int64(entries.count { $0.holder != nil }))
    }

    func drain() throws {
        for _ in 0..<2000 where entries.contains(where: { !$0.isFinished }) {
            advance(150)
            try fetch(1)
            for index in entries.indices where entries[index].holder == 1 {
                try #require(queue.accept(1, Int64(index)...Int64(index)) == .none)
                finish(index)
            }
        }
        #expect(queue.core.startOffset == queue.logEnd)
    }

    private func append() {
        let size = Int(number(1...9))
        let keys = (0..<size).map { _ in settings.ordersByKey ? UInt64(number(0...12)) : 0 }
        let waits = (0..<size).map { _ in
            settings.maxHeaderDelayMs > 0 ? max(0, number(-900...300)) : 0
        }
        if settings.inspectsRecords {
            queue.append(keys: keys, delays: waits)
        } else {
            queue.append(size)
        }
        for (key, wait) in zip(keys, waits) {
            delays.append(nowMs + wait)
            entries.append(
                Entry(key: key, dueMs: nowMs + wait, latestDueMs: nowMs + wait + min(wait, 1)))
        }
    }

    private func isFree(_ index: Int) -> Bool {
        let entry = entries[index]
        return !entry.isFinished && entry.holder == nil
            && (entry.key == 0
                || !entries[..<index].contains { $0.key == entry.key && !$0.isFinished })
    }

    private func fetch(_ member: ShareMemberID) throws {
        let count = number(1...15)
        let strict = number(0...1) == 0
        let lowest = entries.indices.first { isFree($0) && entries[$0].latestDueMs <= nowMs }
        let hasRoom = queue.core.freeLocks > 0
        let parts = queue.take(member, count, batchSize: number(1...15), strict: strict)
        let offsets = parts.flatMap(\.offsets)
        try #require(!strict || offsets.count <= count)
        if let lowest, hasRoom { try #require(offsets.first ?? .max <= lowest) }
        for part in parts {
            for index in part.offsets.map(Int.init) {
                try #require(isFree(index) && entries[index].dueMs <= nowMs, "offset \(index)")
                try #require(part.deliveryCount == entries[index].count + 1)
                entries[index].count += 1
                entries[index].holder = member
                entries[index].deadlineMs = nowMs + settings.lockDurationMs
            }
        }
    }

    private func acknowledge(_ member: ShareMemberID) throws {
        let held = entries.indices.filter { entries[$0].holder == member }
        guard let first = held.randomElement(using: &random) else { return }
        let indices = first...min(entries.count - 1, first + Int(number(0...4)))
        let kinds: [Acknowledgement.Kind] = [
            .accept, .accept, .accept, .release, .release, .reject, .renew,
        ]
        let kind = kinds[Int(number(0...6))]
        let fails = kind != .renew && number(0...9) == 0
        queue.holdsWrites = fails
        let error = queue.acknowledge(member, [(Int64(first)...Int64(indices.upperBound), kind)])
        queue.holdsWrites = false
        try #require((error == .none) == indices.allSatisfy { entries[$0].holder == member })
        guard error == .none else { return }
        guard !fails else {
            queue.finishWrite(isCommitted: false)
            return advance(StateWrites.retryBackoffMs)
        }
        for index in indices {
            switch kind {
            case .release: fail(index)
            case .renew: entries[index].deadlineMs = nowMs + settings.lockDurationMs
            case .accept, .reject, .gap: finish(index)
            }
        }
    }

    private func finish(_ index: Int) {
        entries[index].holder = nil
        entries[index].isFinished = true
    }

    private func fail(_ index: Int) {
        guard entries[index].count < settings.deliveryCountLimit else { return finish(index) }
        entries[index].holder = nil
        entries[index].dueMs = nowMs + settings.backoffMs
        entries[index].latestDueMs = nowMs + settings.backoffMs * 122 / 100
    }

    private func advance(_ ms: Int64) {
        queue.advance(ms)
        for index in entries.indices
        where entries[index].holder != nil && entries[index].deadlineMs <= nowMs {
            fail(index)
        }
    }

    /// A delivery that was in flight is not counted, because acquiring writes nothing.
    private func changeLeader() {
        queue.changeLeader()
        for index in entries.indices where !entries[index].isFinished {
            if entries[index].holder != nil { entries[index].count -= 1 }
            entries[index].holder = nil
            if entries[index].count > 0 {
                fail(index)
            } else {
                entries[index].dueMs = delays[index]
            }
        }
    }

    private func deleteRecords() {
        let offset = min(queue.logEnd, queue.core.startOffset + number(0...5))
        queue.deleteRecords(below: offset)
        for index in 0..<Int(offset) { finish(index) }
    }
}
