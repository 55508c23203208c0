import ClientCore
import KafkaProtocol
import KafkaWire

/// Runs production consumers in one group and replaces them over time. A partition's new owner must
/// not start beyond what the group has read, and at the end everything must be read and committed.
final class SwiftGroupWorkload {
    fileprivate static let group = "swift-readers"

    private unowned let world: SimulatedWorld
    private let topic: String
    private var members: [SwiftMember] = []
    /// Members that are still leaving the group.
    private var leaving: [SwiftMember] = []
    private var started = 0
    /// The offset up to which any member has read each partition.
    private var read: [Int32: Int64] = [:]
    /// The committed offset of each partition, as last fetched after fault injection ended.
    private var committed: [Int32: Int64] = [:]
    private let client: SimulatedClient

    init(_ world: SimulatedWorld, topic: String) {
        self.world = world
        self.topic = topic
        client = SimulatedClient(world, "swift-offsets")
    }

    func start() {
        for _ in 0..<world.options.clients.members { add() }
        world.repeating(world.options.clients.memberMs) { [weak self] in self?.replaceOne() }
        fetchCommitted()
    }

    /// Polls the group's committed offsets once fault injection has ended, because the last member
    /// to commit may have been killed before it received the response.
    private func fetchCommitted() {
        world.scheduler.after(500_000_000) { [weak self] in
            guard let self else { return }
            guard world.isHealed else { return fetchCommitted() }
            let request = OffsetFetchRequest(
                groupID: Self.group,
                topics: [
                    .init(
                        name: topic,
                        partitionIndexes: Array(0..<world.options.clients.partitions))
                ])
            client.call(request, version: 7, to: .group(Self.group)) { [weak self] response in
                guard let self else { return }
                if response?.message.errorCode != 0 { client.forgetRoutes() }
                for found in response?.message.topics.first?.partitions ?? []
                where found.errorCode == 0 {
                    committed[found.partitionIndex] = found.committedOffset
                }
                fetchCommitted()
            }
        }
    }

    /// Describes the group's remaining work, given the partitions' end offsets; `nil` if there is
    /// none.
    func obstacle(ends: [Int32: Int64]) -> String? {
        guard world.options.clients.members > 0 else { return nil }
        for (partition, end) in ends.sorted(by: { $0.key < $1.key }) {
            if read[partition] ?? 0 < end {
                return "Swift readers: \(topic)-\(partition) is read up to offset "
                    + "\(read[partition] ?? 0) of \(end); "
                    + (members.map(\.state) + leaving.map { "leaving: \($0.state)" })
                    .joined(separator: ", ")
            }
            if committed[partition] ?? 0 < end {
                return "Swift readers: \(topic)-\(partition) has committed offset "
                    + "\(committed[partition] ?? 0), but was read up to \(end)"
            }
        }
        return nil
    }

    private func add() {
        started += 1
        members.append(SwiftMember(world, self, number: started, topic: topic))
    }

    /// Makes a member leave or kills it, and starts a replacement after a delay.
    private func replaceOne() {
        guard let member = world.pick(members) else { return }
        members.removeAll { $0 === member }
        let leaves = world.chance(50)
        world.trace.record(
            world.scheduler.now, "Swift reader \(member.number) \(leaves ? "leaves" : "is killed")")
        if leaves {
            leaving.append(member)
            member.leave()
        } else {
            member.kill()
        }
        world.scheduler.after(world.draw(0...3000) * 1_000_000) { [weak self] in self?.add() }
    }

    fileprivate func left(_ member: SwiftMember) { leaving.removeAll { $0 === member } }

    /// Checks a record that a member has read. `isFirst` marks the first one since the partition
    /// was assigned.
    func take(_ record: ConsumerRecord, isFirst: Bool) {
        let key = PartitionKey(topic: record.topic, partition: record.partition)
        let offset = record.offset.rawValue
        let end = read[key.partition] ?? 0
        if isFirst, offset > end {
            world.violation(
                "\(key): a Swift reader started at offset \(offset), but the group has read only "
                    + "up to \(end)")
        }
        if offset >= end { read[key.partition] = offset + 1 }
        guard let id = RecordID(record.value) else {
            return world.violation(
                "\(key): a Swift reader received a value at offset \(offset) that was never "
                    + "produced")
        }
        if let fault = world.history.see(id, at: offset, of: key) { world.violation(fault) }
        world.history.countOperation()
    }

    func take(committed offsets: [TopicPartition: CommittedOffset]) {
        for (id, committed) in offsets {
            let offset = committed.offset.rawValue
            if offset > read[id.partition] ?? 0 {
                world.violation(
                    "\(id): offset \(offset) is committed, but the group has read only up to "
                        + "\(read[id.partition] ?? 0)")
            }
            world.history.countOperation()
        }
    }
}

/// One consumer process.
private final class SwiftMember {
    let number: Int
    private unowned let world: SimulatedWorld
    private unowned let group: SwiftGroupWorkload
    private let settings: ConsumerSettings
    private var shell: ClientShell<ConsumerCore>!
    /// The next expected offset of each partition, reset on assignment.
    private var next: [TopicPartition: Int64] = [:]
    private var isWaiting = false

    init(_ world: SimulatedWorld, _ group: SwiftGroupWorkload, number: Int, topic: String) {
        self.world = world
        self.group = group
        self.number = number
        settings = Self.settings(world, number)
        shell = ClientShell(world, settings) { [unowned self] in take($0) }
        shell.subscribe(to: topic, "Swift reader \(number)")
    }

    private static func settings(_ world: SimulatedWorld, _ number: Int) -> ConsumerSettings {
        var settings = ConsumerSettings.simulated(world, "swift-reader-\(number)")
        settings.group = GroupSettings.simulated(world, SwiftGroupWorkload.group)
        return settings
    }

    /// Describes the member, for failure reports.
    var state: String {
        shell.look { core in
            let group = core.groupMetadata
            return "\(number) (\(group?.memberID ?? "")) in generation \(group?.generation ?? -1) "
                + "owns \(core.assignment)"
        }
    }

    func kill() { shell.stop() }

    /// Leaves the group gracefully. The process stops once it has nothing more to send to the
    /// coordinator.
    func leave() { shell.enter { $0.leave(now: $1) } }

    private func take(_ output: ConsumerCore.Output) {
        switch output {
        case .readable: readSoon()
        case .rebalance(let event, let ticket):
            change(event)
            guard let ticket else { return }
            // Simulate the time that an application's rebalance handler takes.
            world.scheduler.after(world.draw(0...200) * 1_000_000) { [weak self] in
                self?.shell.enter { $0.finishRebalance(ticket, now: $1) }
            }
        case .hasCommitted(let offsets): group.take(committed: offsets)
        case .committed(_, let error): if let error { commitAgain(error) }
        case .left:
            shell.stop()
            // Deferred, so that the member is not released during its own callback.
            world.scheduler.after(0) { [self] in group.left(self) }
        case .offsets, .partitions, .fetched: break
        }
    }

    private func change(_ event: RebalanceEvent) {
        world.trace.record(world.scheduler.now, "Swift reader \(number): \(event)")
        switch event {
        case .assigned(let ids): for id in ids { next[id] = nil }
        case .revoked, .lost: break
        }
    }

    /// Reads the available records after a simulated processing delay.
    private func readSoon() {
        guard !isWaiting else { return }
        isWaiting = true
        world.scheduler.after(world.draw(0...20) * 1_000_000) { [weak self] in
            guard let self, !shell.isStopped else { return }
            isWaiting = false
            read()
        }
    }

    private func read() {
        shell.takeErrors("Swift reader \(number)")
        var hasRead = false
        while let chunk = shell.enter({ core, _ in core.takeChunk() }) {
            hasRead = true
            read(chunk)
            shell.enter { core, _ in core.release(chunk) }
        }
        if hasRead, !world.options.clients.commitsAutomatically { commit() }
    }

    private func commit() {
        shell.enter { core, now in
            do throws(ClientError) {
                try core.commit(nil, waiter: 1, now: now)
            } catch {
                world.violation("Swift reader \(number) cannot commit: \(error)")
            }
        }
    }

    /// Retries a failed commit. The offsets are eventually committed by this member or by the one
    /// that rereads the records.
    private func commitAgain(_ error: ClientError) {
        world.trace.log(world.scheduler.now, "Swift reader \(number): \(error)")
        world.scheduler.after(world.draw(100...1000) * 1_000_000) { [weak self] in
            guard let self, !shell.isStopped else { return }
            commit()
        }
    }

    private func read(_ chunk: FetchedChunk) {
        var reader = ChunkReader(chunk, settings)
        do throws(ClientError) {
            while shell.enter({ core, _ in
                core.isCurrent(chunk.partition, generation: chunk.generation)
            }) {
                guard let batch = try reader.next() else { return }
                for record in batch.records { take(record, of: batch.partition) }
                shell.enter { core, _ in
                    core.consumed(
                        batch.partition, generation: batch.generation, to: batch.nextOffset,
                        epoch: batch.leaderEpoch)
                }
            }
        } catch {
            world.violation("Swift reader \(number): \(error)")
        }
    }

    private func take(_ record: ConsumerRecord, of id: TopicPartition) {
        let offset = record.offset.rawValue
        if let expected = next[id], offset != expected {
            world.violation(
                "\(id): Swift reader \(number) received offset \(offset) after \(expected - 1)")
        }
        group.take(record, isFirst: next[id] == nil)
        next[id] = offset + 1
    }
}

extension ConsumerSettings {
    /// Returns the settings of a simulated consumer, which reads from the earliest offset.
    static func simulated(_ world: SimulatedWorld, _ clientID: String) -> ConsumerSettings {
        var network = NetworkSettings(bootstrap: ClientShell<ConsumerCore>.bootstrap(world))
        network.clientID = clientID
        network.requestTimeout = .seconds(10)
        var settings = ConsumerSettings(network: network)
        settings.offsetReset = .earliest
        settings.partitionMaxBytes = Int(world.draw(200...20_000))
        settings.bufferBytes = 40_000
        settings.apiTimeout = .seconds(20)
        return settings
    }
}

extension GroupSettings {
    /// Returns the settings of a simulated group member.
    static func simulated(_ world: SimulatedWorld, _ id: String) -> GroupSettings {
        let plan = world.options.clients
        var settings = GroupSettings(id: id)
        settings.groupProtocol = plan.usesConsumerProtocol ? .consumer : .classic
        settings.sessionTimeout = .milliseconds(world.options.groupSessionMs)
        settings.heartbeatInterval = .milliseconds(world.options.groupSessionMs / 4)
        settings.rebalanceTimeout = .seconds(15)
        settings.commitsAutomatically = plan.commitsAutomatically
        settings.commitInterval = .milliseconds(world.draw(200...3000))
        return settings
    }
}
