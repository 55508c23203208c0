import ClientCore
import ConnectCore
import ConnectWorkerCore
import KafkaWire

/// Runs the cores of a mirror for one partition against model clusters. Each request of a task is
/// a separate step, so that faults fall between any two.
struct MirrorSimulation {
    /// A part that a denial or an outage stops for some steps.
    private enum Part: CaseIterable { case source, target, syncs, groups }

    private static let partition = TopicPartition(topic: "t", partition: 0)

    private var random: SplitMix64
    private let maxLag: Int64
    /// Whether the target is written in transactions, whose markers take offsets.
    private let hasTargetGaps: Bool
    /// A run has either recreations or migrations. IDs cannot reveal both at once.
    private let migrates: Bool
    private var source = ModelLog()
    private var target = ModelLog()
    private var groups = [ModelGroup(name: "a"), ModelGroup(name: "b")]
    private var storedOffset: ConnectMap?
    /// The offset-syncs topic; nil for a record that compaction has removed.
    private var syncs: [ModelRecord?] = []
    private var checkpoints: [ModelRecord] = []
    private var sourceTask: ModelSourceTask
    private var checkpointTask = ModelCheckpointTask()
    private var blockedUntil: [Part: Int] = [:]
    private var now = 0
    private var lastValue = 0
    /// The values that the current remote topic has ever had.
    private var copied: Set<Int> = []
    /// Whether a kill or an offset reset may have repeated records.
    private var mayRepeat = false

    /// The first broken invariant.
    private(set) var violation: String?
    /// The number of times that an offset was checked while it claimed to be safe.
    private(set) var claims = 0

    init(seed: Int) {
        random = SplitMix64(seed: UInt64(seed))
        maxLag = [0, 2, 10][seed % 3]
        hasTargetGaps = seed % 5 == 0
        migrates = seed % 7 == 0
        sourceTask = ModelSourceTask(copy: PartitionCopy(Self.partition, maxLag: maxLag))
    }

    /// Runs with faults, then without, and checks that the mirror has caught up.
    mutating func run(steps: Int) {
        // Some runs have few faults, so that rare ones meet a mirror that has caught up.
        let faultRate = [12, 30, 80][pick(3)]
        while now < steps, violation == nil {
            now += 1
            if pick(faultRate) == 0 { injectFault() }
            if pick(5) == 0 { runApplications() }
            runSourceTask(pick(8))
            if pick(2) == 0 { runCheckpointTask() }
            checkClaims()
        }
        guard violation == nil else { return }
        blockedUntil = [:]
        // A migrated target has no syncs until a record is copied under its new identity.
        for _ in 0..<(migrates ? 2 : 1) {
            append()
            for index in groups.indices {
                groups[index].source = source.end
                groups[index].isActiveInTarget = false
            }
            for _ in 0..<60 {
                for action in 0..<8 { runSourceTask(action) }
                runCheckpointTask()
            }
        }
        checkClaims()
        checkCaughtUp()
    }

    private mutating func pick(_ count: Int) -> Int { .random(in: 0..<count, using: &random) }

    private mutating func pick(_ range: ClosedRange<Int64>) -> Int64 {
        .random(in: range, using: &random)
    }

    private func works(_ part: Part) -> Bool { blockedUntil[part] ?? 0 <= now }

    private mutating func require(_ condition: Bool, _ message: @autoclosure () -> String) {
        if !condition, violation == nil { violation = "step \(now): \(message())" }
    }

    // MARK: Applications and faults

    private mutating func append() {
        lastValue += 1
        _ = source.append(lastValue)
    }

    private mutating func runApplications() {
        let index = pick(groups.count)
        switch pick(10) {
        case 0..<4: for _ in 0...pick(4) { append() }
        case 4: source.appendMarker()
        case 5..<9: groups[index].source = pick((groups[index].source ?? 0)...source.end)
        default:
            guard groups[index].isActiveInTarget else { return }
            let old = groups[index].target
            let offset = pick(min(old?.offset.rawValue ?? 0, target.end)...target.end)
            guard offset != old?.offset.rawValue else { return }
            // Some consumers keep the metadata.
            let metadata = groups[index].isTargetConsumers || pick(2) == 0 ? nil : old?.metadata
            groups[index].target = CommittedOffset(Offset(offset), metadata: metadata ?? "")
            groups[index].isTargetConsumers = true
        }
    }

    private mutating func injectFault() {
        let index = pick(groups.count)
        switch pick(16) {
        case 0, 1: killSourceTask()
        case 2, 3: checkpointTask = ModelCheckpointTask()
        case 4:
            // A user resets the offset, or lowers it and leaves its other fields.
            let lower = storedOffset?["offset"]?.integer.map { pick(0...$0) }
            storedOffset?["offset"] = lower.map { .int64($0) }
            if pick(2) == 0 { storedOffset = nil }
            killSourceTask()
        case 5, 6:
            groups[index].source = groups[index].source.map { pick(0...$0) }
            groups[index].era += 1
        case 7:
            groups[index].source = nil
            groups[index].era += 1
        case 8: groups[index].isActiveInTarget.toggle()
        case 9: blockedUntil[Part.allCases[pick(4)]] = now + (pick(3) == 0 ? 150 : 10)
        case 10: source.delete(before: pick(source.start...source.end))
        case 11: target.delete(before: pick(target.start...target.end))
        case 12: source.compact(&random)
        case 13: for index in syncs.indices.dropLast() { syncs[index] = nil }
        case 14: replaceSource()
        default: replaceTarget()
        }
    }

    private mutating func killSourceTask() {
        sourceTask = ModelSourceTask(copy: PartitionCopy(Self.partition, maxLag: maxLag))
        sourceTask.copy.resume(after: storedOffset)
        mayRepeat = true
    }

    private mutating func replaceSource() {
        guard !migrates else { return source.migrate() }
        let length = pick(2 * source.records.count + 2)
        source.recreate()
        for _ in 0..<min(length, 40) { append() }
        for index in groups.indices { groups[index].source = nil }
    }

    private mutating func replaceTarget() {
        guard !migrates || pick(2) == 0 else { return target.migrate() }
        if migrates { rebuildTarget() } else { target.recreate() }
        copied = []
        mayRepeat = true
        for index in groups.indices {
            groups[index].target = nil
            groups[index].isTargetConsumers = false
            groups[index].era += 1
        }
    }

    /// Only the syncs, which are in the source cluster, outlive the target.
    private mutating func rebuildTarget() {
        target.rebuild()
        storedOffset = nil
        checkpoints = []
        checkpointTask = ModelCheckpointTask()
        killSourceTask()
        for index in groups.indices { groups[index].checkpoint = nil }
    }

    // MARK: The source task

    private mutating func runSourceTask(_ action: Int) {
        switch action {
        case 0: inspect()
        case 1, 2: fetch()
        case 3: produce()
        case 4:
            for (record, downstream) in sourceTask.appended {
                sourceTask.copy.acknowledge(record.upstream, at: downstream)
                sourceTask.acknowledged = record.offset
            }
            sourceTask.appended = []
        case 5:
            if works(.target), pick(4) == 0 {
                storedOffset = sourceTask.acknowledged ?? storedOffset
            }
        case 6: writeSyncs()
        default: sourceTask.copy.reach(sourceTask.position)
        }
    }

    private mutating func inspect() {
        if let (from, to) = sourceTask.inspection.take() {
            sourceTask.position = sourceTask.copy.start(from: from, to: to).offset ?? from.start
        } else if works(.source), works(.target), sourceTask.copy.canStart {
            sourceTask.inspection = (source.log, target.log)
        } else if !works(.source) {
            sourceTask.copy.stop()
        } else if works(.target), pick(3) == 0 {
            sourceTask.copy.verify(source: source.identity, remote: target.identity)
        }
    }

    private mutating func fetch() {
        guard works(.source), sourceTask.copy.isReading else { return }
        if let offset = sourceTask.copy.takeIdentifiedOffset() { sourceTask.acknowledged = offset }
        if !(source.start...source.end).contains(sourceTask.position) {
            sourceTask.position = source.start
            sourceTask.copy.move(to: source.start)
        }
        let position = sourceTask.position
        let batch = source.records.drop { $0.offset < position }.prefix(1 + pick(12))
        guard let offsets = sourceTask.copy.read(batch.map(\.offset), from: source.topicID) else {
            return
        }
        sourceTask.sent += zip(batch, offsets).map { ($0.value, $0.offset, $1) }
        sourceTask.position = batch.last.map { $0.offset + 1 } ?? source.end
    }

    private mutating func produce() {
        guard works(.target), !sourceTask.sent.isEmpty else { return }
        let records = sourceTask.sent.prefix(1 + pick(40))
        sourceTask.sent.removeFirst(records.count)
        for record in records {
            sourceTask.appended.append((record, target.append(record.value)))
            let isNew = copied.insert(record.value).inserted
            require(isNew || mayRepeat, "record \(record.value) is copied twice without a cause")
        }
        if hasTargetGaps { target.appendMarker() }
    }

    private mutating func writeSyncs() {
        if sourceTask.unwrittenSyncs.isEmpty {
            sourceTask.unwrittenSyncs = sourceTask.copy.takeSyncs(all: false)
        }
        guard works(.syncs) else { return }
        // A write that fails has lost some of its syncs, and is repeated as a whole.
        let fails = !blockedUntil.isEmpty && pick(6) == 0
        for sync in sourceTask.unwrittenSyncs where !fails || pick(2) == 0 {
            guard let key = try? sync.key() else { continue }
            syncs.append(ModelRecord(key: key, value: sync.value, headers: sync.headers))
        }
        if !fails { sourceTask.unwrittenSyncs = [] }
    }

    // MARK: The checkpoint task

    private mutating func runCheckpointTask() {
        switch checkpointTask.step {
        case .restore:
            guard works(.target) else { return }
            for record in checkpoints {
                let found = Checkpoint(
                    key: record.key, value: record.value, headers: record.headers)
                if let found { checkpointTask.core.restore(found) }
            }
            checkpointTask.step = .readSyncs
        case .readSyncs:
            if works(.syncs) { readSyncs() }
            checkpointTask.step = .readOffsets
        case .readOffsets:
            guard works(.source), works(.groups) else { return resetCheckpoints() }
            checkpointTask.step = .readLog(offsets: groups.map(\.source), eras: groups.map(\.era))
        case .readLog(let offsets, let eras):
            if works(.target) { translate(offsets, eras) }
        case .write(let new, let eras):
            if works(.target) { write(new, eras) }
        case .inspect:
            guard works(.target) else { return }
            checkpointTask.step = .commit(target.log, incarnation: target.incarnation)
        case .commit(let log, let incarnation):
            // The coordinator rejects a commit with the ID of a deleted topic.
            if works(.target), incarnation == target.incarnation { commit(log) }
            checkpointTask.step = .readSyncs
        }
    }

    private mutating func readSyncs() {
        for case let record? in syncs[checkpointTask.syncsRead...] {
            let sync = OffsetSync(key: record.key, value: record.value, headers: record.headers)
            if let sync { checkpointTask.core.read(sync) }
        }
        checkpointTask.syncsRead = syncs.count
    }

    /// Without the groups' offsets, only the checkpoints of a recreated remote topic change.
    private mutating func resetCheckpoints() {
        guard works(.target) else { return }
        var new: [Checkpoint] = []
        for group in groups {
            new += checkpointTask.core.update(
                group.name, committed: nil, logs: [Self.partition: target.log])
        }
        checkpointTask.step = .write(new, eras: [])
    }

    private mutating func translate(_ offsets: [Int64?], _ eras: [Int]) {
        var new: [Checkpoint] = []
        for (group, offset) in zip(groups, offsets) {
            let committed = offset.map { [Self.partition: CommittedOffset(Offset($0))] } ?? [:]
            new += checkpointTask.core.update(
                group.name, committed: committed, logs: [Self.partition: target.log])
        }
        checkpointTask.eras = zip(offsets, eras).map { $0 == nil ? nil : $1 }
        checkpointTask.step = .write(new, eras: checkpointTask.eras)
    }

    private mutating func write(_ new: [Checkpoint], _ eras: [Int?]) {
        for checkpoint in new {
            guard let key = try? checkpoint.key(), let value = try? checkpoint.value(),
                let index = groups.firstIndex(where: { $0.name == checkpoint.group })
            else { continue }
            checkpoints.append(ModelRecord(key: key, value: value, headers: checkpoint.headers))
            if let old = groups[index].checkpoint, migrates || old.remote == checkpoint.remote {
                require(
                    checkpoint.upstream < old.upstream || checkpoint.downstream >= old.downstream,
                    "a checkpoint goes back from \(old.downstream) to \(checkpoint.downstream)")
            }
            groups[index].checkpoint = checkpoint
        }
        for (index, era) in eras.enumerated() where era != nil { groups[index].checkpointEra = era }
        checkpointTask.step = .inspect
    }

    private mutating func commit(_ log: PartitionLog) {
        for (index, group) in groups.enumerated() where !group.isActiveInTarget {
            let new = checkpointTask.core.commits(
                for: group.name, existing: group.target.map { [Self.partition: $0] } ?? [:],
                logs: [Self.partition: log])[Self.partition]
            if let new {
                require(
                    !group.isTargetConsumers || group.target.map { new.offset > $0.offset } == true,
                    "a consumer's progress in the target is overwritten")
                groups[index].target = new
                groups[index].isTargetConsumers = false
            }
            // After a migration, the commit waits for the next checkpoint.
            guard group.checkpoint?.remote == log.topic, !checkpointTask.eras.isEmpty,
                let era = checkpointTask.eras[index]
            else { continue }
            groups[index].targetEra = era
        }
    }

    // MARK: Invariants

    private mutating func checkClaims() {
        for group in groups {
            if group.checkpointEra == group.era {
                check(group.checkpoint?.downstream, of: group, "checkpoint")
            }
            if group.targetEra == group.era, !group.isTargetConsumers {
                check(group.target?.offset.rawValue, of: group, "synced offset")
            }
        }
    }

    /// Checks that a consumer at `offset` reads every record that the group has yet to read in the
    /// source and that the target has or will get, even if the source fails now.
    private mutating func check(_ offset: Int64?, of group: ModelGroup, _ kind: String) {
        claims += 1
        guard let offset, offset <= target.end else {
            return require(false, "the \(kind) of \(group.name) is missing or after the end")
        }
        // Values rise with the source's offsets, so that the unread ones are those from `first` on.
        guard let first = source.records.first(where: { $0.offset >= group.source ?? 0 })?.value
        else { return }
        for passed in target.records where passed.offset < offset && passed.value >= first {
            require(
                target.records.contains { $0.offset >= offset && $0.value == passed.value }
                    || !source.records.contains { $0.value == passed.value },
                "the \(kind) \(offset) of \(group.name) skips offset \(passed.offset)")
        }
    }

    private mutating func checkCaughtUp() {
        let missing = source.records.filter { !copied.contains($0.value) }
        require(missing.isEmpty, "\(missing.count) records are never copied")
        let end = (target.records.last?.offset ?? target.end) + 1
        for group in groups {
            require(group.checkpoint?.downstream == end, "the checkpoint does not catch up")
            require(group.target?.offset.rawValue ?? 0 >= end, "the target offset stays behind")
        }
    }
}
