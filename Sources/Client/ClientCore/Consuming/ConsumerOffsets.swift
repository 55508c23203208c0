import KafkaProtocol
import KafkaText
import KafkaWire

extension ConsumerCore {
    // MARK: ListOffsets

    /// Sends ListOffsets requests to the leaders, for missing positions and pending offset lookups.
    mutating func requestOffsets(_ now: ClientInstant) {
        var items: [OffsetRequest.Item] = []
        for id in order {
            guard let partition = partitions[id], case .unknown(let search) = partition.state,
                partition.retryAt.map({ $0 <= now }) ?? true,
                let timestamp = timestamp(of: search, now)
            else { continue }
            let origin = OffsetRequest.Origin.position(partition.generation, search)
            items.append(.init(partition: id, timestamp: timestamp, origin: origin))
        }
        ask(items, now)
        for number in offsetQueries.keys.sorted() {
            guard let question = offsetQueries[number],
                question.notBefore.map({ $0 <= now }) ?? true
            else { continue }
            let waiting = question.open.filter { !question.requesting.contains($0.key) }
            ask(
                waiting.sorted { $0.key < $1.key }.map {
                    .init(partition: $0.key, timestamp: $0.value, origin: .question(number))
                }, now)
        }
    }

    /// Returns the ListOffsets timestamp for the search; `nil` while the wall-clock time is
    /// unknown.
    private func timestamp(of search: OffsetSearch, _ now: ClientInstant) -> Int64? {
        switch search {
        case .latest: return SpecialTimestamp.latest.rawValue
        case .earliest: return SpecialTimestamp.earliest.rawValue
        case .age(let age):
            guard let timeOfDay else { return nil }
            let milliseconds = ((now - timeOfDay.at) - age).wholeNanoseconds / 1_000_000
            return max(0, timeOfDay.timestamp.saturatingSum(milliseconds))
        }
    }

    private mutating func ask(_ items: [OffsetRequest.Item], _ now: ClientInstant) {
        var byLeader: [BrokerID: [OffsetRequest.Item]] = [:]
        for item in items {
            if let leader = network.metadata.partition(item.partition)?.leader, leader != .none {
                byLeader[leader, default: []].append(item)
            } else {
                network.refresh.request()
            }
        }
        for (leader, items) in byLeader.sorted(by: { $0.key < $1.key }) {
            let key = NodeKey.broker(leader)
            guard network.isReady(key, now: now) else { continue }
            guard let version = network.version(of: .listOffsets, key) else {
                let error = ClientError.unsupportedRequest(.listOffsets, broker: "\(key)")
                for item in items { failed(item, error, now) }
                continue
            }
            for item in items { mark(item, isAsking: true) }
            var request = ListOffsetsRequest(items, settings.isolation, version: version) {
                network.metadata.partition($0)?.leaderEpoch ?? .none
            }
            if version >= 10 {
                request.timeoutMs = settings.network.requestTimeout.wholeMilliseconds
            }
            network.send(
                request, version: version, to: key, .listOffsets(.init(items: items)), now: now)
        }
    }

    private mutating func mark(_ item: OffsetRequest.Item, isAsking: Bool) {
        switch item.origin {
        case .position(let generation, let search):
            guard let partition = partitions[item.partition], partition.generation == generation
            else { return }
            partition.state = isAsking ? .requesting : .unknown(search)
        case .question(let number):
            if isAsking {
                offsetQueries[number]?.requesting.insert(item.partition)
            } else {
                offsetQueries[number]?.requesting.remove(item.partition)
            }
        }
    }

    mutating func takeOffsets(
        _ completion: Completion<Tag>, _ request: OffsetRequest, _ now: ClientInstant
    ) {
        let answer: ListOffsetsResponse
        do {
            answer = try network.answer(completion, ListOffsetsRequest.self, now)
        } catch {
            for item in request.items { failed(item, error, now) }
            return
        }
        for item in request.items {
            let part = answer.topics.first { $0.name.hasSameBytes(as: item.partition.topic) }?
                .partitions.first { $0.partitionIndex == item.partition.partition }
            guard let part else {
                let reason = "the ListOffsets response omits \(item.partition)"
                failed(item, .malformedResponse(reason), now)
                continue
            }
            guard part.errorCode == 0 else {
                let error = KafkaError(code: part.errorCode)
                failed(
                    item, .broker(error, message: "cannot list the offsets of \(item.partition)"),
                    now)
                continue
            }
            found(item, part, now)
        }
    }

    private mutating func found(
        _ item: OffsetRequest.Item, _ part: ListOffsetsResponse.ListOffsetsPartitionResponse,
        _ now: ClientInstant
    ) {
        switch item.origin {
        case .position(let generation, let search):
            guard let partition = partitions[item.partition], partition.generation == generation
            else { return }
            guard part.offset >= 0 else {
                // No record is recent enough yet, so retry until one is produced.
                partition.state = .unknown(search)
                partition.lastError = nil
                return delay(partition, now)
            }
            recordReset(of: partition, to: Offset(part.offset))
            partition.seek(
                to: Offset(part.offset), epoch: LeaderEpoch(part.leaderEpoch),
                generation: generation)
        case .question(let number):
            offsetQueries[number]?.requesting.remove(item.partition)
            offsetQueries[number]?.open[item.partition] = nil
            offsetQueries[number]?.found[item.partition] = FoundOffset(
                offset: part.offset < 0 ? nil : Offset(part.offset), timestamp: part.timestamp,
                leaderEpoch: LeaderEpoch(part.leaderEpoch))
        }
    }

    private mutating func failed(
        _ item: OffsetRequest.Item, _ error: ClientError, _ now: ClientInstant
    ) {
        mark(item, isAsking: false)
        network.refresh.request()
        switch item.origin {
        case .position(let generation, let search):
            guard let partition = partitions[item.partition], partition.generation == generation
            else { return }
            partition.lastError = error
            if error.isRetriable { return delay(partition, now) }
            fail(partition, error, search: search)
        case .question(let number):
            guard offsetQueries[number] != nil else { return }
            offsetQueries[number]?.lastError = error
            offsetQueries[number]?.notBefore = now + settings.network.retryBackoff
            if !error.isRetriable {
                offsetQueries[number] = nil
                outputs.append(.offsets(number, .failure(error)))
            }
        }
    }

    /// Reports a new TLS or authentication failure to the application, but only if all brokers have
    /// been found unusable.
    mutating func reportSecurityFailure() {
        guard network.securityFailures > reportedSecurityFailures, let rejection = network.rejection
        else { return }
        reportedSecurityFailures = network.securityFailures
        emit(rejection)
    }

    mutating func endWaits(_ now: ClientInstant) {
        for number in offsetQueries.keys.sorted() {
            guard let question = offsetQueries[number] else { continue }
            let rejection = network.rejection(after: question.securityFailures)
            if question.open.isEmpty {
                outputs.append(.offsets(number, .success(question.found)))
                offsetQueries[number] = nil
            } else if question.deadline <= now || rejection != nil {
                let error =
                    rejection ?? question.lastError ?? network.timedOut("looking up offsets")
                outputs.append(.offsets(number, .failure(error)))
                offsetQueries[number] = nil
            }
        }
        guard !topicWaits.isEmpty else { return }
        let network = network
        topicWaits.removeAll { wait in
            let rejection = network.rejection(after: wait.securityFailures)
            guard let end = Self.end(of: wait, network, rejection, now) else { return false }
            outputs.append(.partitions(wait.waiter, end))
            return true
        }
    }

    private static func end(
        of wait: TopicWait, _ network: Network<Tag>, _ rejection: ClientError?,
        _ now: ClientInstant
    ) -> Result<[Int32], ClientError>? {
        let topic = network.metadata.topics[wait.topic]
        if let topic, topic.error == nil, !topic.partitions.isEmpty {
            return .success(topic.partitions.indices.map { Int32($0) })
        }
        if let error = topic?.error, !error.isRetriable || wait.deadline <= now {
            return .failure(.metadataError(error, topic: wait.topic))
        }
        if let rejection { return .failure(rejection) }
        return wait.deadline <= now
            ? .failure(network.timedOut("waiting for the metadata of topic \(wait.topic)")) : nil
    }

    // MARK: Leader epochs (KIP-320)

    /// After a leader election, validates that the new leader's log contains each position.
    mutating func checkEpochs(_ now: ClientInstant) {
        var byLeader: [BrokerID: [ConsumedPartition]] = [:]
        for id in order {
            guard let partition = partitions[id], let known = network.metadata.partition(id) else {
                continue
            }
            if case .fetching = partition.state, known.leaderEpoch > partition.validatedEpoch {
                if partition.fetchEpoch == .none || partition.validatedEpoch == .none {
                    partition.validatedEpoch = known.leaderEpoch
                } else {
                    partition.state = .validating
                }
            }
            if case .validating = partition.state, known.leader != .none,
                partition.retryAt.map({ $0 <= now }) ?? true
            {
                byLeader[known.leader, default: []].append(partition)
            }
        }
        for (leader, partitions) in byLeader.sorted(by: { $0.key < $1.key }) {
            validate(partitions, at: leader, now)
        }
    }

    private mutating func validate(
        _ partitions: [ConsumedPartition], at leader: BrokerID, _ now: ClientInstant
    ) {
        let key = NodeKey.broker(leader)
        guard network.isReady(key, now: now) else { return }
        guard let version = network.version(of: .offsetForLeaderEpoch, key) else {
            // The broker does not support validation, so assume that the position is valid.
            for partition in partitions { validated(partition) }
            return
        }
        var request = OffsetForLeaderEpochRequest()
        if version >= 3 { request.replicaID = -1 }
        var generations: [TopicPartition: UInt64] = [:]
        for partition in partitions {
            generations[partition.id] = partition.generation
            let epoch = network.metadata.partition(partition.id)?.leaderEpoch ?? .none
            // Send no other OffsetForLeaderEpoch request for this partition until this one
            // completes or times out.
            partition.retryAt = now + settings.network.requestTimeout
            let part = OffsetForLeaderEpochRequest.OffsetForLeaderPartition(
                partition: partition.id.partition, currentLeaderEpoch: epoch.rawValue,
                leaderEpoch: partition.fetchEpoch.rawValue)
            if let place = request.topics.firstIndex(where: {
                $0.topic.hasSameBytes(as: partition.id.topic)
            }) {
                request.topics[place].partitions.append(part)
            } else {
                request.topics.append(.init(topic: partition.id.topic, partitions: [part]))
            }
        }
        network.send(request, version: version, to: key, .epochs(generations), now: now)
    }

    private func validated(_ partition: ConsumedPartition) {
        partition.validatedEpoch =
            network.metadata.partition(partition.id)?.leaderEpoch ?? .none
        partition.state = .fetching
    }

    mutating func takeEpochs(
        _ completion: Completion<Tag>, _ generations: [TopicPartition: UInt64],
        _ now: ClientInstant
    ) {
        let answer = Result { () throws(ClientError) in
            try network.answer(completion, OffsetForLeaderEpochRequest.self, now)
        }
        for (id, generation) in generations.sorted(by: { $0.key < $1.key }) {
            guard let partition = partitions[id], partition.generation == generation,
                case .validating = partition.state
            else { continue }
            partition.retryAt = nil
            let part = try? answer.get().topics.first { $0.topic.hasSameBytes(as: id.topic) }?
                .partitions.first { $0.partition == id.partition }
            guard let part, part.errorCode == 0 else {
                network.refresh.request()
                delay(partition, now)
                continue
            }
            take(part, of: partition)
        }
    }

    private mutating func take(
        _ part: OffsetForLeaderEpochResponse.EpochEndOffset, of partition: ConsumedPartition
    ) {
        let isKnown = part.endOffset >= 0 && part.leaderEpoch >= 0
        guard !isKnown || Offset(part.endOffset) < partition.fetchOffset else {
            return validated(partition)
        }
        let place =
            "\(partition.id) now ends at offset \(part.endOffset), but the consumer's position "
            + "was \(partition.fetchOffset)"
        guard settings.positionSearch != nil else { return fail(partition, .logTruncated(place)) }
        guard isKnown else {
            return reset(partition, .outOfRange(partition.position ?? partition.fetchOffset), place)
        }
        warnings.append("an election has removed records: \(place)")
        // Buffered records before the new end are still to be delivered.
        let end = Offset(part.endOffset)
        let position = min(partition.position ?? end, end)
        partition.seek(
            to: position, epoch: position == end ? LeaderEpoch(part.leaderEpoch) : .none,
            generation: takeGeneration())
    }
}
