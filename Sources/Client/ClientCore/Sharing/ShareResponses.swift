import KafkaProtocol
import KafkaWire

/// Handles the responses to ShareFetch and ShareAcknowledge.
extension ShareConsumerCore {
    mutating func takeResponse(
        _ completion: Completion<Tag>, from broker: BrokerID, _ now: ClientInstant
    ) {
        guard let request = sessions[broker]?.inFlight else { return }
        do throws(ClientError) {
            if completion.apiKey == .shareFetch {
                let response = try network.answer(completion, ShareFetchRequest.self, now)
                try ClientError.check(response.errorCode, response.errorMessage)
                take(response, try completion.result.get(), to: request, from: broker, now)
            } else {
                let response = try network.answer(completion, ShareAcknowledgeRequest.self, now)
                try ClientError.check(response.errorCode, response.errorMessage)
                take(response, to: request, from: broker)
            }
        } catch { failSession(broker, error, now) }
    }

    private mutating func take(
        _ response: ShareAcknowledgeResponse, to request: ClientShareSession.Request,
        from broker: BrokerID
    ) {
        succeeded(broker, lockDurationMs: response.acquisitionLockTimeoutMs)
        // A finished record may have made others available.
        sessions[broker]?.notBefore = nil
        settle(request, at: broker) { partition in
            response.responses.first { $0.topicID == partition.topicID }?.partitions
                .first { $0.partitionIndex == partition.index }
                .map { ($0.errorCode, $0.errorMessage) }
        }
        if request.closes { loseSession(broker, .closed) }
    }

    private mutating func take(
        _ response: ShareFetchResponse, _ frame: [UInt8], to request: ClientShareSession.Request,
        from broker: BrokerID, _ now: ClientInstant
    ) {
        succeeded(broker, lockDurationMs: response.acquisitionLockTimeoutMs)
        network.statistics.recordFetch(bytes: frame.count)
        if !request.waits { pace.measured(roundTrip: now - request.sent) }
        settle(request, at: broker) { partition in
            response.responses.first { $0.topicID == partition.topicID }?.partitions
                .first { $0.partitionIndex == partition.index }
                .map { ($0.acknowledgeErrorCode, $0.acknowledgeErrorMessage) }
        }
        var hasAcquired = false
        for topic in response.responses {
            for data in topic.partitions {
                let id = SharedPartition(
                    topicID: topic.topicID, name: .init(topic: "", partition: data.partitionIndex))
                guard let known = sessions[broker]?.partitions,
                    let partition = known.firstIndex(of: id).map({ known[$0] })
                else { continue }
                if data.errorCode != 0 {
                    fetchFailed(partition, data, response, at: broker, now)
                } else if !data.acquiredRecords.isEmpty {
                    hasAcquired = true
                    backoffs[partition] = nil
                    acquire(data, of: partition, frame, from: broker, now)
                }
            }
        }
        let earlier = request.acknowledgements.isEmpty ? sessions[broker]?.emptyFetches ?? 0 : 0
        let empty = hasAcquired ? 0 : min(earlier + 1, 20)
        let longest = max(.milliseconds(1), settings.fetchMaxWait / 5)
        sessions[broker]?.emptyFetches = empty
        sessions[broker]?.notBefore =
            hasAcquired ? nil : request.sent + min(longest, .microseconds(500 << empty))
    }

    private mutating func succeeded(_ broker: BrokerID, lockDurationMs: Int32) {
        sessions[broker]?.inFlight = nil
        sessions[broker]?.failures = 0
        if lockDurationMs > 0 { sessions[broker]?.lockDuration = .milliseconds(lockDurationMs) }
    }

    /// Buffers the acquired records, and acknowledges the acquired offsets that have none.
    private mutating func acquire(
        _ data: ShareFetchResponse.PartitionData, of partition: SharedPartition, _ frame: [UInt8],
        from broker: BrokerID, _ now: ClientInstant
    ) {
        let duration = sessions[broker]?.lockDuration ?? .zero
        let lock = RecordLocks.Lock(
            broker: broker, acquisition: takeNumber(), expiry: now + duration,
            renewal: now + duration / 2, renewedUntil: now + settings.maxProcessingTime)
        let found = Acquisition(data, of: partition, frame, number: lock.acquisition, settings)
        network.statistics.consumedBytes += found.byteCount
        for gap in found.gaps { enqueue(nil, gap, of: partition, lock, .consumer) }
        for rest in found.unreadable { enqueue(.release, rest, of: partition, lock, .consumer) }
        if let error = found.error { report(error) }
        locks.add(found.records, lock)
        if isStopped { release(locks.removeUndelivered()) }
    }

    private mutating func fetchFailed(
        _ partition: SharedPartition, _ data: ShareFetchResponse.PartitionData,
        _ response: ShareFetchResponse, at broker: BrokerID, _ now: ClientInstant
    ) {
        let error = KafkaError(code: data.errorCode)
        if error.endsLeadership { loseLocks(of: partition, at: broker) }
        if !error.isRetriable, error != .unknownServerError {
            let reason = data.errorMessage ?? error.message
            report(.broker(error, message: "cannot fetch from \(partition.name): \(reason)"))
        }
        let leader = data.currentLeader
        let address = response.nodeEndpoints.first { $0.nodeID == leader.leaderID }.flatMap {
            node in
            UInt16(exactly: node.port).map { BrokerAddress(host: node.host, port: $0) }
        }
        // The leader field is zero, not -1, when the broker has not set it.
        if address != nil, error.endsLeadership,
            network.metadata.adopt(
                leader: BrokerID(leader.leaderID), epoch: LeaderEpoch(leader.leaderEpoch),
                of: partition.name, at: address)
        {
            return network.adoptBrokers(now: now)
        }
        network.refresh.request()
        let failures = (backoffs[partition]?.failures ?? 0) + 1
        backoffs[partition] = (now + network.retryPause(failures), failures)
    }

    // MARK: Lost sessions

    /// Drops the sessions whose connection has closed while they had no request in flight.
    mutating func dropDisconnectedSessions() {
        for broker in sessions.keys.sorted() {
            guard let connection = sessions[broker]?.connection, sessions[broker]?.inFlight == nil,
                connection != network.nodes[.broker(broker)]?.connection
            else { continue }
            loseSession(broker, .disconnected("the connection to broker \(broker) has closed"))
        }
    }

    /// Drops a session whose request has failed as a whole, and delays the next one.
    mutating func failSession(_ broker: BrokerID, _ error: ClientError, _ now: ClientInstant) {
        loseSession(broker, error)
        let failures = (sessions[broker]?.failures ?? 0) + 1
        let pause = network.retryPause(failures)
        sessions[broker]?.failures = failures
        sessions[broker]?.notBefore = now + pause
        if !error.isRetriable, error.kafkaError != .unknownServerError { report(error) }
    }

    /// Forgets a session and its locks, and fails its acknowledgements.
    mutating func loseSession(_ broker: BrokerID, _ error: ClientError) {
        complete(sessions[broker]?.reset() ?? [], error)
        locks.removeAll { $1.broker == broker }
    }

    /// Forgets the locks of a partition that the broker no longer leads.
    mutating func loseLocks(of partition: SharedPartition, at broker: BrokerID) {
        locks.removeAll { $0.partition == partition && $1.broker == broker }
    }
}

extension KafkaError {
    /// Whether the broker has lost the partition, and with it all record locks.
    var endsLeadership: Bool {
        [.notLeaderOrFollower, .fencedLeaderEpoch, .unknownTopicID, .unknownTopicOrPartition]
            .contains(self)
    }
}
