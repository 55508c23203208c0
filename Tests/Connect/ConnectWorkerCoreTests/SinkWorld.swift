import KafkaWire
import Testing

@testable import ClientCore
@testable import ConnectWorkerCore

/// Runs the tasks of one sink connector on the workers of `SharedWork`, with a model of its topic,
/// its consumer group and its external system. Each task is a `SinkCore` that is driven as
/// `SinkTask` drives it.
struct SinkWorld {
    /// A record, which is identified by the incarnation of its topic too.
    struct Key: Hashable {
        let topic: Int
        let partition: Int
        let offset: Int64
    }

    /// One run of a task.
    struct Member {
        let worker: String
        let run: UInt64
        var core: SinkCore
        /// The next offset to fetch from each assigned partition, and the generation since which
        /// the partition and its topic are owned.
        var owned: [Int: (position: Int64, since: UInt64)] = [:]
        /// The partitions that the group has taken away without a revocation.
        var lost: [Int] = []
        /// The last rebalance that the member has joined, unless it was evicted since.
        var joined: Int?
        /// The records of the write in progress, and the start of the current attempt.
        var write: [Key] = []
        var attempt: ClientInstant?
        var busyUntil = ClientInstant(nanoseconds: 0)
        /// Records that the system has accepted, and loses unless they are flushed.
        var unflushed: [Key] = []
        var hasReportedPause = false

        func owns(_ input: ConsumedInput) -> Bool {
            owned[Int(input.partition.partition)].map { $0.since <= input.generation } ?? false
        }
    }

    static let connector = "sink"
    static let partitions = 3
    static let maxRecords = 50
    static let pollInterval = Duration.seconds(30)
    static let commitInterval = Duration.seconds(10)

    var work = SharedWork(delay: .seconds(20))
    var members: [Member] = []
    var random: SplitMix64

    // The faults.
    var timePerRecord = Duration.milliseconds(1)
    var isSystemDown = false
    var isGroupDenied = false
    var deniedPartition: Int?
    var failsNextFlush = false
    var rejectsNextWrite = false

    /// The incarnation of the topic, and the end offsets of its batches.
    private(set) var topic = 0
    private var batchEnds = [[Int64]](repeating: [], count: partitions)
    private(set) var committed = [Int64](repeating: 0, count: partitions)
    /// The records that the external system has stored, and how many it has stored twice.
    private(set) var stored: Set<Key> = []
    private(set) var repeats = 0
    /// The number of events that justify repeats, such as a kill or a failed flush.
    private(set) var accidents = 0
    private var generation: UInt64 = 0
    /// When the rebalance in progress evicts the members that have not joined.
    private var rebalanceEnd: ClientInstant?
    private var rebalances = 0

    init(seed: UInt64) { random = SplitMix64(seed: seed) }

    private var now: ClientInstant { work.now }
    var ends: [Int64] { batchEnds.map { $0.last ?? 0 } }

    // MARK: The topic

    mutating func append(_ count: Int, to partition: Int) {
        batchEnds[partition].append(ends[partition] + Int64(count))
    }

    /// Deletes the topic with its group offsets, and creates it again.
    mutating func recreateTopic() {
        topic += 1
        generation += 1
        batchEnds = batchEnds.map { _ in [] }
        committed = committed.map { _ in 0 }
        for index in members.indices {
            members[index].owned = members[index].owned.mapValues { _ in (0, generation) }
        }
    }

    private static func id(_ partition: Int) -> TopicPartition {
        TopicPartition(topic: "t", partition: Int32(partition))
    }

    /// Returns the rest of the batch at a member's position, and advances it. The leader epoch
    /// carries the topic's incarnation.
    private func fetch(_ member: inout Member) -> ConsumerBatch? {
        for partition in 0..<Self.partitions where partition != deniedPartition {
            guard let (position, since) = member.owned[partition],
                let end = batchEnds[partition].first(where: { $0 > position })
            else { continue }
            member.owned[partition]?.position = end
            let source = RecordSource(
                Self.id(partition), leaderEpoch: Int32(topic), timestampType: .createTime,
                bytes: [], generation: since)
            let layouts = (position..<end).map { RecordLayout(offset: Offset($0), timestamp: 0) }
            return ConsumerBatch(
                partition: source.partition, records: .init(source: source, layouts: layouts),
                nextOffset: Offset(end), leaderEpoch: .none, generation: since)
        }
        return nil
    }

    // MARK: Time

    /// Advances by one second.
    mutating func tick() {
        work.now = now + .seconds(1)
        followWorkers()
        var hasEnded = false
        for index in members.indices.reversed() {
            var member = members[index]
            let failure = run(&member)
            members[index] = member
            let isStopping = work.workers[member.worker]?.stopping.contains(member.run) == true
            guard failure != nil || isStopping && member.attempt == nil else { continue }
            commit(&member)
            members.remove(at: index)
            work.end(member.run, of: member.worker, failure: failure)
            hasEnded = true
        }
        if hasEnded {
            work.settle()
            startRebalance()
        }
        finishRebalance()
    }

    /// Starts the members of new runs, and removes those of dead workers.
    private mutating func followWorkers() {
        let count = members.count
        members.removeAll { work.workers[$0.worker]?.runs[$0.run] == nil }
        if members.count < count {
            accidents += 1
            startRebalance()
        }
        for worker in work.alive {
            for run in work.workers[worker]?.runs.keys.sorted() ?? []
            where !members.contains(where: { $0.worker == worker && $0.run == run }) {
                let size = WriteSize(
                    limit: Self.maxRecords, pollInterval: Self.pollInterval,
                    stopTimeout: .seconds(5))
                let core = SinkCore(
                    size: size, commitInterval: Self.commitInterval, maxBackoffMs: 10_000, now: now)
                members.append(Member(worker: worker, run: run, core: core))
                startRebalance()
            }
        }
    }

    // MARK: The consumer group

    private mutating func startRebalance() {
        guard rebalanceEnd == nil else { return }
        rebalanceEnd = now + Self.pollInterval
        rebalances += 1
    }

    private mutating func evict(_ member: inout Member) {
        member.joined = nil
        guard !member.owned.isEmpty else { return }
        member.lost += member.owned.keys.sorted()
        member.owned = [:]
        accidents += 1
        startRebalance()
    }

    private mutating func finishRebalance() {
        let joined = members.indices.filter { members[$0].joined == rebalances }
        guard let end = rebalanceEnd, !isGroupDenied, joined.count == members.count || end <= now
        else { return }
        for index in members.indices where !joined.contains(index) {
            var member = members[index]
            evict(&member)
            members[index] = member
        }
        guard !joined.isEmpty else { return }
        rebalanceEnd = nil
        generation += 1
        for partition in 0..<Self.partitions {
            let owner = joined[(partition + Int(generation)) % joined.count]
            members[owner].owned[partition] = (committed[partition], generation)
        }
    }

    /// Handles the rebalance events of a member that is between two steps.
    private mutating func rebalance(_ member: inout Member) {
        if isGroupDenied { evict(&member) }
        if !member.lost.isEmpty { revoke(exchange(&member.lost, with: []), of: &member) }
        if member.joined == nil { startRebalance() }
        guard rebalanceEnd != nil else { return }
        if !member.owned.isEmpty {
            commit(&member)
            revoke(member.owned.keys.sorted(), of: &member)
            member.owned = [:]
        }
        member.joined = rebalances
    }

    private func revoke(_ partitions: [Int], of member: inout Member) {
        member.core.revoke(partitions.map(Self.id), now: now)
        member.write.removeAll { partitions.contains($0.partition) }
    }

    // MARK: A task

    /// Performs a member's steps until one takes time. Returns the error that fails the task.
    private mutating func run(_ member: inout Member) -> RunFailure? {
        if let start = member.attempt {
            if now - start > Self.pollInterval { evict(&member) }
            guard member.busyUntil <= now else { return nil }
            finishAttempt(&member, took: member.busyUntil - start)
        }
        rebalance(&member)
        let worker = work.workers[member.worker]
        guard worker?.stopping.contains(member.run) == false else { return nil }
        let isPaused = worker?.paused.contains(member.run) == true
        if isPaused, !member.hasReportedPause {
            commit(&member)
            member.core.finishPause()
            work.workers[member.worker]?.core.taskIsRunning(run: member.run, isPaused: true)
        }
        member.hasReportedPause = isPaused
        while true {
            switch member.core.next(isPaused: isPaused, now: now) {
            case .wait: return nil
            case .commit: commit(&member)
            case .read(let deadline):
                var hasInput = false
                while member.core.wantsInput, let batch = fetch(&member) {
                    member.core.receive(batch)
                    hasInput = true
                }
                member.core.finishRead()
                if !hasInput, deadline > now { return nil }
            case .write: return startAttempt(&member)
            }
        }
    }

    private mutating func startAttempt(_ member: inout Member) -> RunFailure? {
        #expect(!member.hasReportedPause, "a write after PAUSED")
        let owner = member
        if let slices = member.core.startWrite(owns: owner.owns) {
            member.write = slices.joined().map {
                Key(
                    topic: Int($0.leaderEpoch ?? -1), partition: Int($0.partition),
                    offset: $0.offset.rawValue)
            }
        }
        #expect(member.write.count <= Self.maxRecords)
        if exchange(&rejectsNextWrite, with: false) { return RunFailure("a malformed record") }
        member.attempt = now
        member.busyUntil = now + (isSystemDown ? .zero : timePerRecord * member.write.count)
        return nil
    }

    private mutating func finishAttempt(_ member: inout Member, took: Duration) {
        member.attempt = nil
        guard !isSystemDown else {
            _ = member.core.failWrite(now: now, using: &random)
            return
        }
        member.unflushed += exchange(&member.write, with: [])
        let owner = member
        member.core.finishWrite(took: took, owns: owner.owns)
    }

    private mutating func commit(_ member: inout Member) {
        let owner = member
        let delivered = member.core.unflushed
        if !delivered.isEmpty {
            #expect(!member.hasReportedPause || !isPaused(member), "a flush after PAUSED")
            let keys = exchange(&member.unflushed, with: [])
            guard !exchange(&failsNextFlush, with: false) else {
                accidents += 1
                for (id, offset) in member.core.failFlush(now: now, owns: owner.owns) {
                    member.owned[Int(id.partition)]?.position = offset
                    member.write.removeAll { $0.partition == id.partition }
                }
                return
            }
            for key in keys where !stored.insert(key).inserted { repeats += 1 }
            member.core.flushed(delivered, now: now)
        }
        let offsets = member.core.committable(owns: owner.owns)
        let succeeds = !isGroupDenied || offsets.isEmpty
        member.core.finishCommit(succeeded: succeeds, now: now)
        guard succeeds else { return accidents += 1 }
        for (id, offset) in offsets {
            let partition = Int(id.partition)
            let skipped = (committed[partition]..<max(offset, committed[partition])).first {
                !stored.contains(Key(topic: topic, partition: partition, offset: $0))
            }
            #expect(skipped == nil, "the commit of \(id) at \(offset) skips a record")
            committed[partition] = offset
        }
    }

    private func isPaused(_ member: Member) -> Bool {
        work.workers[member.worker]?.paused.contains(member.run) == true
    }
}
