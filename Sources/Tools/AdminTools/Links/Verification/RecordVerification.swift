import ClusterController
import KafkaConfig
import KafkaText
import MartletClient
import NodeStatus
import ToolSupport

/// Fixes the bounds of the partitions, lets the copies reach them, and compares the records.
final class RecordVerification {
    /// The partitions whose bounds are known.
    private(set) var partitions: [TopicPartition: PartitionComparison] = [:]
    private(set) var findings: [VerificationFinding] = []
    /// The number of records that were compared.
    private(set) var records = 0
    private let run: LinkVerification
    private let pairs: [String: TopicPair]
    private var failed: Set<TopicPartition> = []

    /// How often a partition is compared while retention or compaction changes the result.
    private static let maxAttempts = 4
    /// The amount by which the brokers' clocks may be ahead of this host's, in ms.
    private static let clockSkewMs: Int64 = 60_000

    init(_ run: LinkVerification, _ pairs: [TopicPair]) {
        self.run = run
        self.pairs = Dictionary(pairs.map { ($0.name, $0) }) { $1 }
    }

    // MARK: Bounds

    /// Reads the bounds of all partitions that both clusters have.
    func readBounds() {
        readBounds(
            of: pairs.values.flatMap { pair in
                let count = min(pair.source.partitions.count, pair.copy.partitions.count)
                return (0..<Int32(count)).map { TopicPartition(topic: pair.name, partition: $0) }
            })
    }

    /// Each offset is read before those that must not be lower.
    private func readBounds(of ids: [TopicPartition]) {
        let sourceStable = offsets(.latest, of: ids, at: run.source, isolation: .readCommitted)
        let sourceEnds = offsets(.latest, of: ids, at: run.source)
        let (ends, growing) = awaitCopies(of: sourceEnds)
        let stable = offsets(.latest, of: ids, at: run.copy, isolation: .readCommitted)
        let starts = offsets(.earliest, of: ids, at: run.copy)
        let sourceStarts = offsets(.earliest, of: ids, at: run.source)
        let laterEnds = offsets(.latest, of: ids, at: run.source)
        for id in ids.sorted() {
            partitions[id] = nil
            guard !failed.contains(id), let pair = pairs[id.topic] else { continue }
            var one = PartitionComparison(
                partition: id,
                source: LogBounds(
                    start: sourceStarts[id] ?? 0, stable: sourceStable[id] ?? 0,
                    end: sourceEnds[id] ?? 0),
                copy: LogBounds(
                    start: starts[id] ?? 0, stable: stable[id] ?? 0, end: ends[id] ?? 0),
                laterSourceEnd: laterEnds[id] ?? 0,
                ending: growing.contains(id) ? .catchingUp : .copying)
            do { try describe(&one, pair) } catch { fail(id, error, at: .copy) }
            if !failed.contains(id) { partitions[id] = one }
        }
    }

    private func offsets(
        _ spec: OffsetSpec, of ids: [TopicPartition], at cluster: ComparedCluster,
        isolation: IsolationLevel = .readUncommitted
    ) -> [TopicPartition: Int64] {
        let ids = ids.filter { !failed.contains($0) }.sorted()
        let results = Result {
            try run.retrying { try cluster.offsets(spec, of: ids, isolation: isolation) }
        }
        var found: [TopicPartition: Int64] = [:]
        for id in ids {
            do { found[id] = try results.get()[id]?.get() } catch {
                fail(id, error, at: cluster.side)
            }
        }
        return found
    }

    private func fail(_ id: TopicPartition, _ error: any Error, at side: LinkSide) {
        failed.insert(id)
        findings.append(VerificationFinding(.records, "\(id)", failed: error, at: side))
    }

    /// Returns the copies' ends once they have reached the targets or stopped growing, and the
    /// partitions that were still expected to grow when the command's time ran out.
    private func awaitCopies(
        of targets: [TopicPartition: Int64]
    ) -> (ends: [TopicPartition: Int64], growing: Set<TopicPartition>) {
        var ends = offsets(.latest, of: Array(targets.keys), at: run.copy)
        var quiet = Deadline(milliseconds: run.settleMs)
        while true {
            let behind = ends.filter { id, end in
                end < targets[id] ?? 0 && pairs[id.topic].map(run.follows) == true
                    && !failed.contains(id)
            }
            if behind.isEmpty || quiet.hasPassed { return (ends, []) }
            if run.waitLimit.hasPassed { return (ends, Set(behind.keys)) }
            run.pause("the copies of \(Formatting.count(behind.count, "partition")) to catch up")
            let later = offsets(.latest, of: Array(behind.keys), at: run.copy)
            if later != behind { quiet = Deadline(milliseconds: run.settleMs) }
            ends.merge(later) { $1 }
        }
    }

    private func describe(_ one: inout PartitionComparison, _ pair: TopicPair) throws {
        let index = Int(one.partition.partition)
        if index < pair.state.startOffsets.count {
            one.firstSelected = pair.state.startOffsets[index]
        }
        one.isCompacted = pair.source.has(policy: "compact")
        let retentionMs = pair.copy.number("retention.ms")
        if pair.copy.has(policy: "delete"), pair.copy.number("retention.bytes") >= 0 {
            one.expiryMs = 0
        } else if pair.copy.has(policy: "delete"), retentionMs >= 0 {
            one.expiryMs = retentionMs - Self.clockSkewMs
        }
        guard pair.isPromoted else { return }
        // Kafka Streams deletes these records once it has consumed them.
        if pair.name.hasSuffix("-repartition") { one.expiryMs = 0 }
        let report = pair.state.phase == .sealing ? nil : pair.copy.linkReport
        let listed = report?.uncopied.first { $0.partition == index }?.start
        let point = try listed ?? promotionPoint(of: one.partition, pair)
        one.ending = .promoted(at: point)
        one.isFailover = pair.state.isForced
        one.firstAborted = report?.aborted.filter { $0.partition == index }.map(\.firstOffset).min()
        one.mayHaveDeletedKeys =
            one.copy.end > point
            && Clocks.wall - pair.state.syncedMs > pair.copy.number("delete.retention.ms")
    }

    /// A report lists a limited number of partitions. In the others, the copy ends where the
    /// leader epochs jump.
    private func promotionPoint(of id: TopicPartition, _ pair: TopicPair) throws -> Int64 {
        guard id.partition < pair.state.sharedPartitions ?? .max else { return 0 }
        let partition = pair.copy.partitions[Int(id.partition)]
        guard let leader = partition.leader else {
            throw ClientError.broker(.leaderNotAvailable, message: nil)
        }
        let epoch = max(0, partition.leaderEpoch.rawValue - TakeoverGaps.epoch)
        return try run.copy.end(ofEpoch: epoch, in: id, at: leader)
    }

    // MARK: Records

    /// Compares the records. A result that retention or compaction may have caused meanwhile
    /// counts only if a comparison with new bounds repeats it.
    func compare() throws {
        var pending = partitions.keys.sorted()
        var doubts: [TopicPartition: Set<Int64>] = [:]
        for attempt in 1...Self.maxAttempts where !pending.isEmpty {
            if attempt > 1 { readBounds(of: pending) }
            pending = try compare(pending.compactMap { partitions[$0] }).compactMap { one, jobs in
                let ranges = jobs.map(\.comparison)
                let doubtful = ranges.flatMap(\.differences).filter(\.isDoubtful)
                let offsets = Set(doubtful.map(\.offsets.lowerBound))
                let before = doubts.updateValue(offsets, forKey: one.partition) ?? []
                if !offsets.isEmpty, offsets.isDisjoint(with: before) { return one.partition }
                records += ranges.map(\.compared).reduce(0, +)
                findings += one.findings(ranges) + jobs.compactMap(\.failure).prefix(1)
                return nil
            }
        }
        findings += pending.map {
            let message = "Retention or compaction changes it faster than it can be compared."
            return VerificationFinding(.unchecked, .records, "\($0)", message)
        }
        let uneven = partitions.values.filter { $0.source.start != $0.copy.start }
        findings += Set(uneven.map(\.partition.topic)).sorted().map {
            let message = "The logs start at different offsets, and are compared from the later."
            return VerificationFinding(.note, .records, $0, message)
        }
    }

    private func compare(
        _ all: [PartitionComparison]
    ) throws -> [(PartitionComparison, [RangeFetcher.Job])] {
        let planned = all.map { one in
            (one, one.ranges(isFull: run.isFull).map { RangeFetcher.Job(one.partition, $0) })
        }
        let jobs = planned.flatMap(\.1)
        let total = jobs.map(\.comparison.range.count).reduce(0, +)
        let fetcher = RangeFetcher(
            source: run.source, copy: run.copy, partitionBytes: run.isFull ? 1 << 20 : 128 << 10)
        run.session.warn("Comparing the records of \(Formatting.count(all.count, "partition")).")
        try fetcher.run(jobs, until: run.readLimit) {
            run.showProgress {
                let done = jobs.map(\.comparison.progress).reduce(0, +)
                return "Compared \(Formatting.percent(done, of: total)) of the offsets, and read "
                    + "\(Formatting.bytes(fetcher.bytes))."
            }
        }
        return planned
    }
}

extension DescribedTopic {
    fileprivate var linkReport: LinkReport? {
        configs[ConfigKey.martletLinkReport.name].flatMap { JSONFields($0) }.map(LinkReport.init)
    }
}
