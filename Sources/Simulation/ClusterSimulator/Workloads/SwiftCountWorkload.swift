import ClientCore
import KafkaWire
import StreamsCore

/// An instance of an exactly-once stream-processing application that counts records by key, using
/// the production tasks, group member and clients.
///
/// Although instances are killed and tasks migrate, each key must be counted without gaps or
/// duplicates.
final class SwiftCountWorkload {
    static let results = "swift-counts"
    private static let application = "swift-counter"

    private unowned let world: SimulatedWorld
    private let number: Int
    private let topology: StreamsCore.Topology
    private let settings: ConsumerSettings
    private var producer: ClientShell<ProducerCore>!
    private var consumer: ClientShell<ConsumerCore>!
    private var member: ClientShell<StreamsMember>!
    private var tasks: [TaskID: StreamTask] = [:]
    private var committed: [TopicPartition: Offset] = [:]
    private var target: Set<TaskID> = []
    /// Incremented on each restart, so that callbacks for an earlier instance are dropped.
    private var generation = 0
    private var kills = 0
    /// Whether a transaction is in progress or tasks are being initialized.
    private var isBusy = true
    private var isWaiting = false
    /// The time at which input was last processed, in ns.
    private var lastWork: Int64 = 0
    private var nextWaiter: UInt64 = 1
    /// The completion callbacks of pending calls, by waiter id.
    private var calls: [UInt64: (ClientError?) -> Void] = [:]

    init(_ world: SimulatedWorld, number: Int, source: String) {
        self.world = world
        self.number = number
        topology = Self.topology(source)
        var settings = ConsumerSettings.simulated(world, "swift-counter-\(number)")
        settings.isolation = .readCommitted
        // Fetch at least 2,000 bytes per partition. With only a few records per transaction, a run
        // on a slow disk would never finish.
        settings.partitionMaxBytes = max(settings.partitionMaxBytes, 2000)
        self.settings = settings
    }

    private static func topology(_ source: String) -> StreamsCore.Topology {
        let records = Topic(source, key: .bytes, value: .bytes)
        let counts = Topic(results, key: .bytes, value: countFormat)
        do {
            return try StreamsCore.Topology(application) { flow in
                flow.stream(records).rekey("by-key", as: .bytes) { record in
                    RecordID(record.value).map { key(of: $0).bytes(padding: 0) }
                }.aggregate("counts", as: countFormat, initial: RecordID(producer: 0, number: 0)) {
                    count, value in
                    guard let id = RecordID(value) else { return }
                    count = RecordID(producer: key(of: id).producer, number: count.number + 1)
                }.to(counts)
            }
        } catch { preconditionFailure("invalid topology in a simulated application: \(error)") }
    }

    private static var countFormat: Format<RecordID> {
        Format(
            write: { $1 += $0.bytes(padding: 0) },
            read: { bytes in
                guard let id = RecordID(try Format.bytes.read(bytes)) else {
                    throw FormatError("cannot decode a count from \(bytes.count) bytes")
                }
                return id
            })
    }

    /// Returns the key under which a record is counted.
    static func key(of id: RecordID) -> RecordID {
        RecordID(producer: id.producer &* 16 &+ UInt16(id.number % 7), number: 0)
    }

    func start() {
        begin()
        world.repeating(world.options.clients.counterMs) { [weak self] in
            self?.kills += 1
            self?.restart("is killed")
        }
    }

    // MARK: Simulation queries

    /// The instance's tasks once all their input is counted and committed; empty until then.
    var idleTasks: Set<TaskID> {
        guard !isBusy, world.scheduler.now - lastWork > 3_000_000_000 else { return [] }
        let isAtEnd = consumer.look { core in core.assignment.allSatisfy { core.lag($0) == 0 } }
        return isAtEnd ? Set(tasks.keys) : []
    }

    /// Describes the instance's progress, for failure reports.
    var state: String {
        func places(_ shell: ClientShell<ConsumerCore>) -> [String] {
            shell.look { core in
                core.assignment.map { id in
                    let position = (try? core.position(id))?.rawValue ?? -1
                    return "\(id) at \(position), lag \(core.lag(id) ?? -1)"
                }
            }
        }
        let restoring = changelogs.map { ", restores \(places($0)) up to \(ends)" } ?? ""
        return "counter \(number) waits for \(calls.count) calls, reads \(places(consumer))"
            + restoring
    }

    static func allTasks(partitions: Int32) -> Set<TaskID> {
        Set((0..<2).flatMap { part in (0..<partitions).map { TaskID(part: part, partition: $0) } })
    }

    // MARK: Lifecycle

    private func begin() {
        generation += 1
        calls = [:]
        tasks = [:]
        committed = [:]
        target = []
        isBusy = true
        isWaiting = false
        let generation = generation
        var network = settings.network
        network.clientID = "swift-counter-\(number)-\(generation)"
        var producing = ProducerSettings(network: network)
        // The transactional id changes with each kill, so only the timeout ends a killed process's
        // open transaction.
        producing.transactionalID = "swift-counter-\(number)-\(kills)"
        producing.transactionTimeout = .seconds(10)
        producing.deliveryTimeout = .seconds(30)
        producing.maxBlock = .seconds(20)
        producer = ClientShell(world, producing) { [weak self] output in
            guard let self, generation == self.generation else { return }
            take(output)
        }
        consumer = reader(generation) { [weak self] in self?.workSoon() }
        member = ClientShell(
            world,
            StreamsMember(
                topology, network, processID: network.clientID, seed: world.random.next())
        ) { [weak self] output in
            guard let self, generation == self.generation else { return }
            take(output)
        }
        call {
            $0.prepareTransactions(waiter: $1, now: $2)
        } then: { [unowned self] error in
            if let error { return restart("failed to initialize: \(error)") }
            isBusy = false
            member.enter { _, _ in }
        }
    }

    private func reader(
        _ generation: Int, _ isolation: IsolationLevel = .readCommitted,
        readable: @escaping () -> Void
    ) -> ClientShell<ConsumerCore> {
        var settings = settings
        settings.isolation = isolation
        return ClientShell(world, settings) { [weak self] output in
            guard let self, generation == self.generation else { return }
            switch output {
            case .readable: readable()
            case .offsets(let waiter, let result):
                guard case .success(let found) = result else {
                    return restart("cannot fetch the end offsets")
                }
                ends = found.compactMapValues(\.offset)
                calls.removeValue(forKey: waiter)?(nil)
            default: break
            }
        }
    }

    /// Stops the instance without cleanup and starts a new one after a delay.
    private func restart(_ cause: String) {
        world.trace.record(world.scheduler.now, "Swift counter \(number) \(cause)")
        generation += 1
        isBusy = true
        producer.stop()
        consumer.stop()
        member.stop()
        changelogs?.stop()
        asking?.stop()
        let generation = generation
        world.scheduler.after(world.draw(10...1000) * 1_000_000) { [weak self] in
            guard let self, generation == self.generation else { return }
            begin()
        }
    }

    private func take(_ output: StreamsMember.Output) {
        switch output {
        case .assigned(let share):
            world.trace.record(
                world.scheduler.now, "Swift counter \(number) is assigned \(share.active.sorted())")
            target = share.active
            workSoon()
        case .fetched(let waiter, let result):
            switch result {
            case .success(let offsets):
                found = offsets
                calls.removeValue(forKey: waiter)?(nil)
            case .failure(let error): calls.removeValue(forKey: waiter)?(error)
            }
        case .evicted: restart("is evicted")
        case .failed(let error): restart("cannot join the group: \(error)")
        case .obstacles, .endpoints, .committed, .left: break
        }
    }

    // MARK: Task assignment and revocation

    /// The committed offsets and changelog end offsets of the tasks being initialized.
    private var found: [TopicPartition: CommittedOffset] = [:]
    private var ends: [TopicPartition: Offset] = [:]
    private var changelogs: ClientShell<ConsumerCore>?
    /// Looks up the changelog end offsets, including open transactions.
    private var asking: ClientShell<ConsumerCore>?

    /// Drops revoked tasks and initializes new ones. Everything processed is already committed at
    /// this point.
    private func follow() {
        for id in Set(tasks.keys).subtracting(target) { tasks[id] = nil }
        own()
        let new = target.subtracting(tasks.keys).sorted().map { id in
            (id, StreamTask(topology, topology.parts[id.part], partition: id.partition))
        }
        guard !new.isEmpty else { return workSoon() }
        isBusy = true
        let waiter = newCall { [unowned self] error in
            if let error { return restart("cannot fetch its committed offsets: \(error)") }
            restore(new)
        }
        member.enter { core, now in
            core.fetchOffsets(of: new.flatMap(\.1.partitions), waiter: waiter, now: now)
        }
    }

    private func own() {
        member.enter { core, _ in core.own(MemberTasks(active: Set(tasks.keys))) }
        assign()
    }

    private func assign() {
        let partitions = tasks.values.flatMap(\.partitions).sorted()
        move(consumer) { core, now throws(ClientError) in
            try core.assign(partitions, now: now)
        }
    }

    private func move(
        _ shell: ClientShell<ConsumerCore>,
        _ body: (inout ConsumerCore, ClientInstant) throws(ClientError) -> Void
    ) {
        shell.enter { core, now in
            do throws(ClientError) { try body(&core, now) } catch {
                world.violation("Swift counter \(number) cannot assign its partitions: \(error)")
            }
        }
    }

    /// Restores new tasks from their changelogs, up to the current end offsets.
    private func restore(_ new: [(TaskID, StreamTask)]) {
        let partitions = new.flatMap(\.1.changelogs.keys).sorted()
        guard !partitions.isEmpty else { return begin(new) }
        asking = reader(generation, .readUncommitted) {}
        let reader = reader(generation) { [unowned self] in readChangelogs(new) }
        changelogs = reader
        let waiter = newCall { [unowned self] _ in
            asking?.stop()
            move(reader) { core, now throws(ClientError) in
                try core.assign(partitions, now: now)
                for partition in partitions { try core.seek(partition, toBeginning: true) }
            }
            readChangelogs(new)
        }
        let wanted = Dictionary(uniqueKeysWithValues: partitions.map { ($0, Int64(-1)) })
        asking?.enter { core, now in core.lookUp(wanted, waiter: waiter, now: now) }
    }

    private func readChangelogs(_ new: [(TaskID, StreamTask)]) {
        guard let reader = changelogs, !ends.isEmpty else { return }
        while let batches = takeBatches(reader) {
            for batch in batches {
                let task = new.first { $0.1.changelogs[batch.partition] != nil }?.1
                for record in batch.records { attempt { try task?.restore(record) } }
            }
        }
        let isComplete = reader.look { core in
            ends.allSatisfy { partition, end in
                (try? core.position(partition)).map { $0 >= end } ?? false
            }
        }
        guard isComplete else {
            // The last offset may be a transaction marker, which triggers no readable event, so
            // poll.
            let generation = generation
            world.scheduler.after(50_000_000) { [weak self] in
                guard let self, generation == self.generation, changelogs === reader else { return }
                readChangelogs(new)
            }
            return
        }
        reader.stop()
        changelogs = nil
        ends = [:]
        begin(new)
    }

    private func begin(_ new: [(TaskID, StreamTask)]) {
        for (id, task) in new {
            let known = found.filter { task.partitions.contains($0.key) }
            attempt { try task.restored(from: known) }
            tasks[id] = task
        }
        own()
        for (partition, offset) in found {
            committed[partition] = offset.offset
            move(consumer) { core, _ throws(ClientError) in
                try core.seek(partition, to: offset.offset)
            }
        }
        isBusy = false
        workSoon()
    }

    private func attempt(_ body: () throws -> Void) {
        do { try body() } catch { world.violation("Swift counter \(number): \(error)") }
    }

    // MARK: Work

    private func workSoon() {
        guard !isWaiting, !isBusy else { return }
        isWaiting = true
        let generation = generation
        world.scheduler.after(world.draw(0...50) * 1_000_000) { [weak self] in
            guard let self, generation == self.generation else { return }
            isWaiting = false
            work()
        }
    }

    private func takeBatches(_ shell: ClientShell<ConsumerCore>) -> [ConsumerBatch]? {
        shell.takeErrors("Swift counter \(number)")
        guard let chunk = shell.enter({ core, _ in core.takeChunk() }) else { return nil }
        var batches: [ConsumerBatch] = []
        var reader = ChunkReader(chunk, settings)
        do throws(ClientError) {
            while let batch = try reader.next() { batches.append(batch) }
        } catch {
            world.violation("Swift counter \(number): \(error)")
        }
        return shell.enter { core, now in
            core.release(chunk)
            guard core.isCurrent(chunk.partition, generation: chunk.generation) else { return [] }
            if let last = batches.last {
                core.consumed(
                    last.partition, generation: last.generation, to: last.nextOffset,
                    epoch: last.leaderEpoch)
            }
            return batches
        }
    }

    /// Processes the fetched records and commits the output and the offsets in one transaction.
    private func work() {
        guard !isBusy else { return }
        guard target == Set(tasks.keys) else { return follow() }
        guard var batches = takeBatches(consumer) else { return }
        while let more = takeBatches(consumer) { batches += more }
        lastWork = world.scheduler.now
        var records: [ProducerRecord] = []
        var offsets: [TopicPartition: CommittedOffset] = [:]
        for (_, task) in tasks.sorted(by: { $0.key < $1.key }) {
            attempt {
                for batch in batches where task.partitions.contains(batch.partition) {
                    try task.add(batch)
                }
                _ = try task.process(upTo: .max)
                offsets.merge(try task.prepareCommit()) { $1 }
            }
            records += task.takeOutputs()
        }
        offsets = offsets.filter { committed[$0.key] != $0.value.offset }
        guard !offsets.isEmpty || !records.isEmpty else { return workSoon() }
        isBusy = true
        call {
            $0.beginTransaction(waiter: $1, now: $2)
        } then: { [unowned self] error in
            if let error { return restart("cannot begin a transaction: \(error)") }
            write(records[...], offsets)
        }
    }

    private func write(
        _ records: ArraySlice<ProducerRecord>, _ offsets: [TopicPartition: CommittedOffset]
    ) {
        var left = records
        while let record = left.first {
            let outcome = producer.enter { core, now in
                core.append(record, handler: nil, timestamp: world.wallMs, now: now)
            }
            switch outcome {
            case .appended: left.removeFirst()
            case .full, .topicUnknown:
                call { core, waiter, now in
                    if case .full = outcome {
                        core.waitForRoom(record, waiter: waiter, now: now)
                    } else {
                        core.waitForTopic(record.topic, waiter: waiter, now: now)
                    }
                } then: { [unowned self] error in
                    if let error { abort(error) } else { write(left, offsets) }
                }
                return
            case .refused(let error): return abort(error)
            }
        }
        let group = member.look { $0.groupMetadata }
        call { core, waiter, now in
            core.sendOffsets(offsets, of: group, waiter: waiter, now: now)
        } then: { [unowned self] error in
            if let error { return abort(error) }
            call {
                $0.endTransaction(commits: true, waiter: $1, now: $2)
            } then: { [unowned self] error in
                if let error { return abort(error) }
                world.history.countOperation()
                world.trace.record(
                    world.scheduler.now,
                    "Swift counter \(number) commits \(records.count) records")
                committed.merge(offsets.mapValues(\.offset)) { $1 }
                isBusy = false
                workSoon()
            }
        }
    }

    /// Aborts the open transaction and restarts from the group's committed offsets.
    private func abort(_ error: ClientError) {
        world.trace.record(world.scheduler.now, "Swift counter \(number) aborts: \(error)")
        guard producer.look({ $0.isInTransaction }) else { return restart("restarts") }
        call {
            $0.endTransaction(commits: false, waiter: $1, now: $2)
        } then: { [unowned self] _ in
            restart("restarts")
        }
    }

    // MARK: Calls

    private func newCall(_ then: @escaping (ClientError?) -> Void) -> UInt64 {
        defer { nextWaiter += 1 }
        calls[nextWaiter] = then
        return nextWaiter
    }

    private func call(
        _ body: (inout ProducerCore, UInt64, ClientInstant) -> Void,
        then: @escaping (ClientError?) -> Void
    ) {
        let waiter = newCall(then)
        producer.enter { core, now in body(&core, waiter, now) }
    }

    private func take(_ output: ProducerCore.Output) {
        switch output {
        case .transaction(let waiter, let error), .resumed(let waiter, let error):
            calls.removeValue(forKey: waiter)?(error)
        // Ignore the results of individual sends, because the transaction's commit reports any
        // failure.
        case .failed, .delivered, .flushed: break
        }
    }
}
