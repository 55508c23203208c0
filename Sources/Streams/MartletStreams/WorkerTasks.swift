import ClientCore
import KafkaWire
import MartletClient
import StreamsCore

/// Assignment and revocation of a worker's tasks.
extension StreamsWorker {
    /// Reconciles with the coordinator's assignment. Revoked tasks are released and acknowledged
    /// first; only then can other members receive them.
    func follow(_ membershipChanges: MemberRunner.MembershipChanges) async throws {
        if let failure = membershipChanges.failure { throw failure }
        if membershipChanges.isEvicted {
            // Abort and close all tasks: other members own them now and will reprocess the
            // uncommitted records.
            try await abort()
            await closeAll()
            try consumer.assign([])
        }
        if let endpoints = membershipChanges.endpoints { peers.learn(endpoints) }
        let lacksPartitions = nextCounting <= .now && existingPartitions.count < owners.count
        if membershipChanges.showsTasks || lacksPartitions { try await countPartitions() }
        if let new = membershipChanges.target {
            target = new
            try await releaseRevokedTasks()
        }
        guard membershipChanges.target != nil || fetches.values.contains(where: \.isDone) else {
            return
        }
        if limits == nil, !target.active.union(target.standby).isEmpty {
            await watch.waiting(for: .request("describe the output topics")) { await findLimits() }
        }
        if !target.active.union(target.standby).isEmpty {
            for topic in topology.partitionedSinks {
                sinkCounts[topic] = try await partitionCount(of: topic)
            }
        }
        try startMissingTasks()
        member.own(target)
    }

    /// Releases the tasks that are not in the target assignment.
    private func releaseRevokedTasks() async throws {
        let gone = Set(tasks.keys).subtracting(target.active)
        if !gone.isEmpty {
            try await commitBeforeRelease(of: gone)
            try await settle(gone.compactMap { tasks[$0] })
            try give(up: gone)
        }
        let wanted = target.active.union(target.standby)
        for task in try follower.remove(follower.all.subtracting(wanted)) { close(task) }
        follower.keepAsStandbys(target.standby)
        for id in Set(fetches.keys).subtracting(wanted) {
            await fetches.removeValue(forKey: id)?.abandon()
        }
    }

    private func startMissingTasks() throws {
        let wanted = target.active.union(target.standby)
        for id in wanted.subtracting(tasks.keys).subtracting(follower.all).sorted() {
            if let task = try open(id) { try follower.follow(task) }
        }
        for id in target.active.sorted() { follower.begin(id) }
    }

    /// Determines the maximum size of results. Topic limits apply to compressed records, so they
    /// are only used without compression.
    private func findLimits() async {
        var topics: [String: Int] = [:]
        defer { limits = ResultLimits(writing, topics: topics) }
        guard writing.compression == .none, !topology.sinks.isEmpty else { return }
        do throws(ClientError) {
            let sinks = topology.sinks.map { ConfigResource(.topic, $0) }
            for (sink, found) in try await admin.describeConfigs(
                sinks, names: ["max.message.bytes"])
            {
                switch found {
                case .success(let entries):
                    topics[sink.name] = entries.first?.value.flatMap { Int($0) }
                case .failure(let error):
                    // Continue without this topic's limit: the topic may not have been auto-created
                    // yet, or the user may lack permission to describe its configs.
                    log.info(
                        """
                        cannot read max.message.bytes of \(sink.name), so an oversized result \
                        would stop the application: \(error)
                        """)
                }
            }
        } catch {
            log.notice(
                """
                cannot read max.message.bytes of the output topics, so an oversized result would \
                stop the application: \(error)
                """)
        }
    }

    /// Determines the partition counts, which are needed to route queries by key and to read
    /// topics of different sizes together. All topics exist once any member has a task.
    private func countPartitions() async throws {
        nextCounting = .now + .seconds(30)
        let names = topology.parts.flatMap(\.inputs)
        let topics = try await watch.waiting(for: .request("describe the input topics")) {
            try await admin.describeTopics(names)
        }
        let known = existingPartitions
        partitionCounts = try topics.mapValues { try $0.get().partitions.count }
        let counts = topology.parts.map { part in
            (part.number, part.inputs.compactMap { partitionCounts[$0] }.max() ?? 0)
        }
        peers.learn(partitions: Dictionary(uniqueKeysWithValues: counts))
        if existingPartitions.count != known.count { try consumer.assign(existingPartitions) }
    }

    /// The input partitions of the running tasks. A topic with fewer partitions than another in
    /// its subtopology has none for the last tasks.
    private var existingPartitions: [TopicPartition] {
        owners.keys.filter { $0.exists(in: partitionCounts) }
    }

    /// Applies changelog records to standby and restoring tasks, and starts the fully restored
    /// ones.
    func begin() async throws {
        let isWaiting = !follower.beginning.isEmpty
        try await follower.read(isWaiting ? .milliseconds(tasks.isEmpty ? 50 : 5) : .zero)
        guard isWaiting else { return }
        follower.lookUpEnds(admin)
        let complete = try follower.takeComplete()
        guard !complete.isEmpty else { return }
        for (task, offsets) in complete {
            task.become(.running)
            tasks[task.id] = task
            for partition in task.partitions { owners[partition] = task }
            committed.merge(offsets) { $1 }
        }
        try consumer.assign(existingPartitions)
        for (task, offsets) in complete {
            for (partition, offset) in offsets where partition.exists(in: partitionCounts) {
                try consumer.seek(partition, to: offset.offset)
                if let start = consumer.processed(partition) { task.use { $0.setOrigin(start) } }
            }
        }
        let restored = follower.takeRestored()
        log.info(
            "started tasks \(complete.map(\.0.id.description))",
            metadata: restored > 0 ? ["restored": "\(restored) changes"] : [:])
    }

    /// Opens a task. Returns `nil` while its storage is being copied from another instance.
    private func open(_ id: TaskID) throws -> RunningTask? {
        guard let part = topology.parts.first(where: { $0.number == id.part }) else {
            throw ClientError.invalidState(
                "the group runs a different topology: \(topology.name) has no task \(id)")
        }
        if let fetch = fetches[id] {
            guard fetch.isDone else { return nil }
            fetches[id] = nil
            return open(id, part, fetch.storage)
        }
        guard !part.changelogs.isEmpty, let states = settings.states else {
            return open(id, part, nil)
        }
        let storage = try states.open(id, of: topology.name)
        let sources = peers.addresses(of: id, part, copies: true).map {
            PeerCall(address: $0, secret: settings.server?.secret)
        }
        guard !sources.isEmpty, let copy = try CheckpointCopy(into: storage) else {
            return open(id, part, storage)
        }
        fetches[id] = CheckpointFetch(id, copy, storage, from: sources, log)
        return nil
    }

    private func open(
        _ id: TaskID, _ part: TopologyPart, _ storage: (any StateStorage)?
    ) -> RunningTask {
        let core = StreamTask(
            topology, part, partition: id.partition, globals: globals, storage: storage,
            memory: settings.stateMemory, faults: settings.faults)
        if let limits { core.limitResults(to: limits) }
        core.setTaskCount(peers.taskCount(of: part))
        core.setPartitionCounts(sinkCounts)
        core.onCallProgress { [consumer] in consumer.interrupt() }
        let task = RunningTask(id, core)
        registry.add(task)
        shareMemory()
        return task
    }

    private func give(up gone: Set<TaskID>) throws {
        for id in gone {
            if let task = tasks.removeValue(forKey: id) { close(task) }
            lastActive[id] = nil
        }
        owners = owners.filter { tasks[$0.value.id] != nil }
        committed = committed.filter { owners[$0.key] != nil }
        paused = paused.filter { owners[$0] != nil }
        try consumer.assign(existingPartitions)
        log.info("released tasks \(gone.sorted().map(\.description))")
    }

    private func close(_ task: RunningTask) {
        registry.remove(task)
        task.use { $0.close() }
        shareMemory()
    }

    /// Divides the process-wide memory budget among all tasks.
    private func shareMemory() {
        guard settings.states != nil else { return }
        let all = registry.all
        for task in all { task.use { $0.limit(memory: settings.stateMemory / max(1, all.count)) } }
    }

    /// Closes all tasks without committing.
    func closeAll() async {
        for fetch in fetches.values { await fetch.abandon() }
        // This fails only if the consumer is closed; its tasks are closed regardless.
        let followed = (try? follower.remove(follower.all)) ?? []
        for task in Array(tasks.values) + followed { close(task) }
        tasks = [:]
        owners = [:]
        committed = [:]
        paused = []
        lastActive = [:]
        target = MemberTasks()
        fetches = [:]
        drain = nil
    }

    /// Checkpoints the changelog end offsets in the tasks' on-disk stores, so that a restart reads
    /// only later records.
    func settle(_ tasks: some Collection<RunningTask>) async throws {
        guard settings.states != nil, !tasks.isEmpty else { return }
        try await watch.waiting(for: .request("list the offsets of changelogs")) {
            try await follower.settle(tasks)
        }
    }
}

extension TopicPartition {
    /// Returns whether the partition exists, given the partition count of each topic.
    func exists(in counts: [String: Int]) -> Bool { Int(partition) < counts[topic] ?? .max }
}
