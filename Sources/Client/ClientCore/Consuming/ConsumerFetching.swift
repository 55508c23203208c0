import KafkaProtocol
import KafkaRecords
import KafkaWire

extension ConsumerCore {
    /// The longest `fetch.max.wait.ms` while a partition is about to get its position, because it
    /// cannot join a fetch in flight.
    private static let startingWait = Duration.milliseconds(50)
    /// How much later than `fetch.max.wait.ms` a response must be to suggest a frozen leader.
    private static let overdue = Duration.seconds(2)

    public mutating func handle(_ event: ConnectionEvent, now: ClientInstant) {
        network.handle(event, now: now)
    }

    public mutating func advance(now: ClientInstant) {
        guard !isClosed else { return }
        repeat {
            // Drop unused topics first, because requesting a deleted topic's metadata may recreate
            // it.
            if network.refresh.isDue(now) { followTopics() }
            suspectSilentLeaders(now)
            network.advance(now: now)
            for completion in network.takeCompletions() { take(completion, now) }
            advanceGroup(now)
            retryDenials(now)
            checkTopicIDs()
            checkEpochs(now)
            requestOffsets(now)
            if sessionsEnd == nil { fetch(now) } else { closeSessions(now) }
        } while !network.completions.isEmpty
        reportIfLeft()
        reportSecurityFailure()
        endWaits(now)
        scheduleWake(now)
    }

    private mutating func take(_ completion: Completion<Tag>, _ now: ClientInstant) {
        switch completion.tag {
        case .fetch(let broker): takeFetch(completion, from: broker, now)
        case .listOffsets(let request): takeOffsets(completion, request, now)
        case .epochs(let generations): takeEpochs(completion, generations, now)
        case .group(let call): take(call, completion, now)
        case .closeSession(let broker): sessions[broker] = nil
        }
    }

    /// Refreshes the metadata while a fetch is overdue, so that a new leader is found long before
    /// the request times out.
    private mutating func suspectSilentLeaders(_ now: ClientInstant) {
        for (broker, fetch) in fetches where fetch.overdueAt <= now {
            fetches[broker]?.overdueAt = now + Self.overdue
            network.refresh.request()
        }
    }

    /// Resets the partitions whose topic was deleted and created again.
    private mutating func checkTopicIDs() {
        guard network.metadata.version != checkedMetadata.version else { return }
        // After a migration, another cluster has the same offsets under other topic IDs.
        let isSameCluster = network.metadata.clusterID == checkedMetadata.clusterID
        checkedMetadata = (network.metadata.version, network.metadata.clusterID)
        for id in order {
            guard let partition = partitions[id], let known = partition.topicID else { continue }
            if !isSameCluster { partition.topicID = nil }
            guard isSameCluster, let topic = network.metadata.topics[id.topic], topic.error == nil,
                topic.id != known, topic.id != .zero
            else { continue }
            let place = "offset \(partition.position ?? partition.fetchOffset) of \(id)"
            partition.committed = nil
            partition.lookUp(settings.positionSearch ?? .latest, generation: takeGeneration())
            partition.ownedSince = partition.generation
            discard { $0.partition == id }
            reset(partition, .recreated, "\(place) belongs to a deleted topic with the same name")
        }
    }

    /// Applies `auto.offset.reset` to a partition whose position is invalid.
    mutating func reset(
        _ partition: ConsumedPartition, _ cause: PositionReset.Cause, _ reason: String
    ) {
        guard let search = settings.positionSearch else {
            return fail(partition, .offsetOutOfRange(reason))
        }
        partition.lookUp(search, generation: takeGeneration())
        partition.resetReason = reason
        partition.resetCause = cause
    }

    // MARK: Requests

    /// Sends a fetch to each broker that has fetchable partitions and no fetch in flight.
    private mutating func fetch(_ now: ClientInstant) {
        firstInOrder = order.isEmpty ? 0 : (firstInOrder + 1) % order.count
        var wanted: [(broker: BrokerID, partitions: [TopicPartition])] = []
        for index in order.indices {
            let id = order[(firstInOrder + index) % order.count]
            guard let partition = partitions[id], canFetch(partition, now) else { continue }
            guard let broker = source(of: partition, now) else {
                network.refresh.request()
                continue
            }
            if let place = wanted.firstIndex(where: { $0.broker == broker }) {
                wanted[place].partitions.append(id)
            } else {
                wanted.append((broker, [id]))
            }
        }
        // A fetch holds its room in the buffer while it waits at an idle broker. Brokers therefore
        // get equal shares, and take turns if the buffer is too small for all of them.
        let share = max(settings.partitionMaxBytes, settings.bufferBytes / max(1, wanted.count))
        wanted.sort { [lastBroker] in
            ($0.broker > lastBroker ? 0 : 1, $0.broker) < (
                $1.broker > lastBroker ? 0 : 1, $1.broker
            )
        }
        for (broker, ids) in wanted where fetches[broker] == nil {
            guard network.isReady(.broker(broker), now: now) else { continue }
            send(ids, to: broker, share: share, now)
        }
    }

    private func canFetch(_ partition: ConsumedPartition, _ now: ClientInstant) -> Bool {
        guard case .fetching = partition.state, partition.isOpen,
            partition.retryAt.map({ $0 <= now }) ?? true
        else { return false }
        // Keep fetching while at most `max.partition.fetch.bytes` of the partition are buffered, so
        // that the next data arrives while the application reads the current data.
        return partition.bufferedBytes <= settings.partitionMaxBytes
    }

    /// Returns the broker to fetch from: the preferred read replica, or else the leader.
    private func source(of partition: ConsumedPartition, _ now: ClientInstant) -> BrokerID? {
        if let near = partition.preferredReplica, network.metadata.brokers[near] != nil,
            partition.preferredUntil.map({ $0 > now }) ?? false
        {
            return near
        }
        let leader = network.metadata.partition(partition.id)?.leader
        return leader == BrokerID.none ? nil : leader
    }

    private mutating func send(
        _ ids: [TopicPartition], to broker: BrokerID, share: Int, _ now: ClientInstant
    ) {
        let asked = fetches.values.reduce(0) { $0 + $1.bytes }
        // Fetch only if the buffer has room for one partition's maximum. That much guarantees
        // progress, because the broker returns the first batch even if it exceeds the limit.
        let needed = min(settings.partitionMaxBytes, settings.bufferBytes)
        if settings.bufferBytes - bufferedBytes - asked < needed { dropPausedData() }
        let room = settings.bufferBytes - bufferedBytes - asked
        guard room >= needed else { return }
        let ids = ids.sorted { $0.topic < $1.topic }
        let usesNames = ids.contains { network.metadata.topics[$0.topic]?.id ?? .zero == .zero }
        let key = NodeKey.broker(broker)
        guard let version = network.version(of: .fetch, key, atMost: usesNames ? 12 : .max) else {
            return emit(.unsupportedRequest(.fetch, broker: "\(key)"))
        }
        let bytes = min(settings.fetchMaxBytes, share, room)
        let isStarting = partitions.values.contains(where: \.isStarting)
        let maxWait = min(
            settings.fetchMaxWait, isStarting ? Self.startingWait : .seconds(Int32.max))
        var request = FetchRequest(
            maxWaitMs: maxWait.wholeMilliseconds,
            minBytes: Int32(clamping: settings.fetchMinBytes), maxBytes: Int32(clamping: bytes),
            isolationLevel: settings.isolation.rawValue)
        if version >= 11 { request.rackID = settings.rack }
        var wanted: [(TopicPartition, ClientFetchSession.Entry)] = []
        var generations: [TopicPartition: UInt64] = [:]
        for id in ids {
            guard let partition = partitions[id],
                let known = network.metadata.partition(id)
            else { continue }
            generations[id] = partition.generation
            if partition.highWatermark == nil { sessions[broker]?.requestEndOffsets(of: id) }
            wanted.append(
                (
                    id,
                    .init(
                        topicID: network.metadata.topics[id.topic]?.id ?? .zero,
                        offset: partition.fetchOffset, leaderEpoch: known.leaderEpoch)
                ))
        }
        sessions[broker, default: .init()].fill(
            &request, wanted, version: version,
            partitionMaxBytes: Int32(clamping: settings.partitionMaxBytes))
        lastBroker = broker
        fetches[broker] = FetchInFlight(
            generations: generations, bytes: min(bytes, ids.count * settings.partitionMaxBytes),
            usesSession: version >= 7, overdueAt: now + maxWait + Self.overdue)
        network.send(
            request, version: version, to: key, .fetch(broker), timeout: settings.fetchMaxWait,
            now: now)
    }

    // MARK: Responses

    private mutating func takeFetch(
        _ completion: Completion<Tag>, from broker: BrokerID, _ now: ClientInstant
    ) {
        guard let asked = fetches.removeValue(forKey: broker) else { return }
        let answer: FetchResponse
        let frame: [UInt8]
        do {
            answer = try network.answer(completion, FetchRequest.self, now)
            frame = try completion.result.get()
            try ClientError.check(answer.errorCode)
        } catch {
            sessions[broker]?.reset()
            network.refresh.request()
            if !isSessionError(error) { delay(asked.generations, now) }
            if case .malformedResponse = error { emit(error) }
            return
        }
        network.statistics.recordFetch(bytes: frame.count)
        if asked.usesSession { sessions[broker]?.succeeded(sessionID: answer.sessionID) }
        // An incremental response omits the partitions that have neither records nor an error.
        for (id, generation) in asked.generations {
            guard let partition = partitions[id], partition.lastError != nil,
                partition.generation == generation, case .fetching = partition.state
            else { continue }
            partition.lastError = nil
        }
        for topic in answer.responses {
            let name =
                completion.version >= 13 ? network.metadata.name(of: topic.topicID) : topic.topic
            guard let name else {
                // The topic was deleted or recreated in the meantime, so resolve it by name again.
                sessions[broker]?.reset()
                network.refresh.request()
                continue
            }
            for part in topic.partitions {
                let id = TopicPartition(topic: name, partition: part.partitionIndex)
                guard let partition = partitions[id],
                    partition.generation == asked.generations[id], case .fetching = partition.state
                else { continue }
                if part.errorCode == 0, completion.version >= 13 {
                    partition.topicID = topic.topicID
                }
                take(part, of: partition, frame, answer, now)
            }
        }
    }

    private func isSessionError(_ error: ClientError) -> Bool {
        switch error.kafkaError {
        case .fetchSessionIDNotFound, .invalidFetchSessionEpoch, .fetchSessionTopicIDError: true
        default: false
        }
    }

    /// Backs off fetching these partitions.
    private mutating func delay(_ generations: [TopicPartition: UInt64], _ now: ClientInstant) {
        for id in generations.keys.sorted() {
            if let partition = partitions[id] { delay(partition, now) }
        }
    }

    mutating func delay(_ partition: ConsumedPartition, _ now: ClientInstant) {
        partition.failures += 1
        partition.preferredReplica = nil
        partition.retryAt =
            now
            + NetworkSettings.backoff(
                settings.network.retryBackoff, settings.network.retryBackoffMax,
                failures: partition.failures, using: &network.random)
    }

    private mutating func take(
        _ part: FetchResponse.PartitionData, of partition: ConsumedPartition, _ frame: [UInt8],
        _ answer: FetchResponse, _ now: ClientInstant
    ) {
        guard part.errorCode == 0 else { return refused(part, of: partition, answer, now) }
        partition.failures = 0
        partition.highWatermark = Offset(part.highWatermark)
        partition.lastStableOffset = part.lastStableOffset < 0 ? nil : Offset(part.lastStableOffset)
        partition.logStartOffset = part.logStartOffset < 0 ? nil : Offset(part.logStartOffset)
        if part.preferredReadReplica >= 0 {
            partition.preferredReplica = BrokerID(part.preferredReadReplica)
            partition.preferredUntil = now + settings.network.metadataMaxAge
        }
        guard case .inFrame(let range) = part.records, !range.isEmpty else { return }
        do throws(BatchError) {
            // Safe because `UInt8` has no padding.
            var batches = unsafe BatchIterator(frame.span.bytes.extracting(range))
            var next = partition.fetchOffset
            var epoch = partition.fetchEpoch
            while let batch = try batches.next() {
                next = max(next, batch.header.nextOffset)
                if batch.header.magic == 2 { epoch = batch.header.partitionLeaderEpoch }
            }
            guard next > partition.fetchOffset else { return }
            partition.fetchEpoch = epoch
            let aborted = (part.abortedTransactions ?? []).map {
                (ProducerID($0.producerID), Offset($0.firstOffset))
            }
            keep(
                FetchedChunk(
                    partition: partition.id, generation: partition.generation, frame: frame,
                    range: range, fetchOffset: partition.fetchOffset,
                    aborted: aborted.sorted { $0.1 < $1.1 }))
            partition.fetchOffset = next
        } catch {
            let place = "\(partition.id) at offset \(partition.fetchOffset)"
            fail(partition, .corruptRecords("\(place): \(error)"))
        }
    }

    private mutating func refused(
        _ part: FetchResponse.PartitionData, of partition: ConsumedPartition,
        _ answer: FetchResponse, _ now: ClientInstant
    ) {
        let error = KafkaError(code: part.errorCode)
        if error == .offsetOutOfRange {
            if partition.preferredReplica != nil { return delay(partition, now) }
            let place = "offset \(partition.fetchOffset) of \(partition.id)"
            // Fetched records that the reader has not taken are discarded with the position.
            let unread = partition.position ?? partition.fetchOffset
            return reset(partition, .outOfRange(unread), place + " is not in the log")
        }
        // `UNKNOWN_SERVER_ERROR` may be transient too.
        let failure = ClientError.broker(error, message: "cannot fetch from \(partition.id)")
        guard error.isRetriable || error == .unknownServerError else {
            return fail(partition, failure)
        }
        partition.lastError = failure
        let endpoint = answer.nodeEndpoints.first { $0.nodeID == part.currentLeader.leaderID }
        let isNewer = network.metadata.adopt(
            leader: BrokerID(part.currentLeader.leaderID),
            epoch: LeaderEpoch(part.currentLeader.leaderEpoch), of: partition.id,
            at: endpoint.flatMap { endpoint in
                UInt16(exactly: endpoint.port).map {
                    BrokerAddress(host: endpoint.host, port: $0)
                }
            })
        if isNewer { return network.adoptBrokers(now: now) }
        network.refresh.request()
        delay(partition, now)
    }

    private mutating func scheduleWake(_ now: ClientInstant) {
        var wake = earlier(network.nextWake(now: now), groupWake(now))
        for id in order {
            guard let partition = partitions[id] else { continue }
            if let retryAt = partition.retryAt, retryAt > now { wake = earlier(wake, retryAt) }
        }
        for question in offsetQueries.values {
            wake = earlier(wake, question.deadline)
            if let notBefore = question.notBefore, notBefore > now {
                wake = earlier(wake, notBefore)
            }
        }
        for fetch in fetches.values { wake = earlier(wake, fetch.overdueAt) }
        for wait in topicWaits { wake = earlier(wake, wait.deadline) }
        if !sessions.isEmpty { wake = earlier(wake, sessionsEnd) }
        nextWake = wake
    }
}
