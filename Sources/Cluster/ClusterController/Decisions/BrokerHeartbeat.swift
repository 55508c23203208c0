import KafkaProtocol
import KafkaWire

/// The state of a broker before or after a heartbeat.
private enum BrokerState {
    case fenced, unfenced, controlledShutdown, shutdownNow
}

extension Controller {
    /// Handles BrokerHeartbeat. Unfences the broker once it has applied its own registration and is
    /// ready to serve, fences it on request, removes it from ISRs when it requests shutdown, and
    /// records failed or cordoned directories.
    ///
    /// The caller updates `sessions` with the contact (`touch`), the failed directories
    /// (`recordFailed`) and, during a controlled shutdown, the end offset of the records
    /// (`recordShutdown`).
    ///
    /// - Returns: The decision. Its error is STALE_BROKER_EPOCH if the heartbeat is from another
    ///   incarnation.
    public func heartbeat(
        _ request: BrokerHeartbeatRequest, sessions: BrokerSessions
    ) -> Decision<BrokerHeartbeatResponse> {
        var decision = Decision(BrokerHeartbeatResponse(), isAtomic: false)
        guard let broker = image.brokers[request.brokerID], broker.epoch == request.brokerEpoch
        else {
            sometimes(.staleHeartbeat)
            decision.response.errorCode = KafkaError.staleBrokerEpoch.rawValue
            return decision
        }
        let (current, next) = states(of: broker, request, sessions)
        if current != next {
            switch next {
            case .fenced, .shutdownNow: decision.records += fencing(of: broker)
            case .unfenced: decision.records += unfencing(of: broker)
            case .controlledShutdown: decision.records += stopping(of: broker)
            }
        }
        decision.records += directoryChanges(of: broker, request)
        decision.response.isCaughtUp = request.currentMetadataOffset >= broker.epoch
        decision.response.isFenced = next == .fenced || next == .shutdownNow
        decision.response.shouldShutDown = next == .shutdownNow
        return decision
    }

    /// Returns the response to the heartbeat of an active broker that reports and requests nothing,
    /// or `nil` if the heartbeat needs a decision.
    public func routineResponse(to request: BrokerHeartbeatRequest) -> BrokerHeartbeatResponse? {
        guard !request.wantFence, !request.wantShutDown, request.offlineLogDirs.isEmpty,
            let broker = image.brokers[request.brokerID], broker.epoch == request.brokerEpoch,
            broker.isActive, directoryChanges(of: broker, request).isEmpty
        else { return nil }
        var response = BrokerHeartbeatResponse()
        response.isCaughtUp = request.currentMetadataOffset >= broker.epoch
        response.isFenced = false
        return response
    }

    /// Fences one broker. Does nothing if it is unknown or already fenced.
    public func fenceBroker(_ id: Int32) -> Decision<Void> { fenceBrokers([id]) }

    private func states(
        of broker: BrokerRegistration, _ request: BrokerHeartbeatRequest,
        _ sessions: BrokerSessions
    ) -> (current: BrokerState, next: BrokerState) {
        if broker.isFenced {
            if request.wantShutDown { return (.fenced, .shutdownNow) }
            // The broker epoch is the offset of the broker's registration record, so a broker that
            // has reached it has applied its own registration.
            let required = max(broker.epoch, sessions.requiredOffset(of: broker.id))
            let isCaughtUp = request.currentMetadataOffset >= required
            return (.fenced, !request.wantFence && isCaughtUp ? .unfenced : .fenced)
        }
        if broker.inControlledShutdown {
            let mayShutDown =
                sessions.mayStop(broker.id, in: image)
                && !image.topics.hasPartition(ledBy: broker.id)
            return (.controlledShutdown, mayShutDown ? .shutdownNow : .controlledShutdown)
        }
        if request.wantFence {
            return (.unfenced, request.wantShutDown ? .shutdownNow : .fenced)
        }
        if request.wantShutDown {
            let leads = image.topics.hasPartition(ledBy: broker.id)
            return (.unfenced, leads ? .controlledShutdown : .shutdownNow)
        }
        return (.unfenced, .unfenced)
    }
}

extension Controller {
    private func registrationChange(
        of broker: BrokerRegistration
    ) -> BrokerRegistrationChangeRecord {
        var record = BrokerRegistrationChangeRecord()
        record.brokerID = broker.id
        record.brokerEpoch = broker.epoch
        return record
    }

    private func fencing(of broker: BrokerRegistration) -> [MetadataRecord] {
        var change = registrationChange(of: broker)
        sometimes(.brokerFenced)
        change.fenced = 1
        return partitionChanges(after: .left(broker.id))
            + [.brokerRegistrationChangeRecord(change)]
    }

    private func unfencing(of broker: BrokerRegistration) -> [MetadataRecord] {
        var change = registrationChange(of: broker)
        sometimes(.brokerUnfenced)
        change.fenced = -1
        return [.brokerRegistrationChangeRecord(change)]
            + partitionChanges(after: .returned(broker.id))
    }

    private func stopping(of broker: BrokerRegistration) -> [MetadataRecord] {
        var change = registrationChange(of: broker)
        sometimes(.brokerStopping)
        change.inControlledShutdown = 1
        return [.brokerRegistrationChangeRecord(change)]
            + partitionChanges(after: .left(broker.id))
    }

    private func directoryChanges(
        of broker: BrokerRegistration, _ request: BrokerHeartbeatRequest
    ) -> [MetadataRecord] {
        var records: [MetadataRecord] = []
        let failed = broker.logDirs.filter(request.offlineLogDirs.contains)
        if image.metadataVersion.supportsDirectories, !failed.isEmpty {
            sometimes(.directoryLost)
            records += partitionChanges(afterLossOf: Set(failed), on: broker.id)
            var change = registrationChange(of: broker)
            change.logDirs = broker.logDirs.filter { !failed.contains($0) }
            records.append(.brokerRegistrationChangeRecord(change))
        }
        if image.metadataVersion.supportsCordonedDirectories,
            let cordoned = request.cordonedLogDirs,
            broker.cordonedLogDirs.map({ Set($0) != Set(cordoned) }) ?? true
        {
            var change = registrationChange(of: broker)
            change.cordonedLogDirs = cordoned
            records.append(.brokerRegistrationChangeRecord(change))
        }
        return records
    }
}
