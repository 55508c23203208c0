import KafkaProtocol
import KafkaWire

extension MetadataImage {
    /// Applies one record of the metadata log. This is the only way in which the image changes.
    ///
    /// - Parameter delta: Accumulates the record's changes. Aborting a metadata transaction
    ///   restores the delta from the start of the transaction.
    /// - Throws: If the record is inconsistent with the image, which is then left unchanged.
    public mutating func replay(
        _ record: MetadataRecord, noting delta: inout MetadataDelta
    ) throws(ReplayError) {
        switch record {
        case .topicRecord, .partitionRecord, .partitionChangeRecord, .removeTopicRecord,
            .clearElrRecord:
            try replayTopic(record, noting: &delta)
        case .registerBrokerRecord, .unregisterBrokerRecord, .fenceBrokerRecord,
            .unfenceBrokerRecord,
            .brokerRegistrationChangeRecord, .registerControllerRecord, .unregisterControllerRecord:
            try replayNode(record, noting: &delta)
        case .accessControlEntryRecord, .removeAccessControlEntryRecord, .userScramCredentialRecord,
            .removeUserScramCredentialRecord, .delegationTokenRecord, .removeDelegationTokenRecord:
            try replaySecurity(record, noting: &delta)
        case .beginTransactionRecord, .endTransactionRecord, .abortTransactionRecord:
            try replayTransaction(record, noting: &delta)
        case .configRecord(let record) where record.holdsBalancerState:
            configs.apply(record)
            delta.balancer = true
        case .configRecord(let record):
            configs.apply(record)
            delta.configs.insert(
                ConfigResource(
                    ConfigResourceType(rawValue: record.resourceType), record.resourceName))
        case .clientQuotaRecord(let record):
            quotas.apply(record)
            delta.quotas = true
        case .producerIDsRecord(let record):
            try replay(record)
            delta.producerIDs = true
        case .featureLevelRecord(let record):
            try features.apply(record)
            delta.features = true
        case .noOpRecord, .zkMigrationStateRecord:
            // Neither record holds state. Kafka 4 also reads and drops ZooKeeper migration markers.
            break
        }
    }

    /// Applies records in order. Consecutive changes to one topic share a lookup and are applied in
    /// place, because every broker replays every change of a failover.
    public mutating func replay(
        _ records: [MetadataRecord], noting delta: inout MetadataDelta
    ) throws(ReplayError) {
        var next = 0
        while next < records.count {
            if case .partitionChangeRecord(let change) = records[next] {
                let numbers = topics.applyInline(records[next...], of: change.topicID)
                if !numbers.isEmpty {
                    delta.record(changed: numbers, topicID: change.topicID)
                    next += numbers.count
                    continue
                }
            }
            try replay(records[next], noting: &delta)
            next += 1
        }
    }

    /// Applies records without tracking a delta.
    public mutating func replay(_ records: [MetadataRecord]) throws(ReplayError) {
        var delta = MetadataDelta()
        try replay(records, noting: &delta)
    }

    private mutating func replay(_ record: ProducerIDsRecord) throws(ReplayError) {
        guard record.nextProducerID >= nextProducerID else {
            throw .inconsistent(
                "the next producer ID decreases from \(nextProducerID) to "
                    + "\(record.nextProducerID)")
        }
        nextProducerID = record.nextProducerID
    }
}

extension MetadataImage {
    private mutating func replayTopic(
        _ record: MetadataRecord, noting delta: inout MetadataDelta
    ) throws(ReplayError) {
        switch record {
        case .topicRecord(let record):
            try topics.add(record)
            delta.createdTopics.insert(record.topicID)
        case .partitionRecord(let record):
            delta.record(try topics.put(record), topicID: record.topicID)
        case .partitionChangeRecord(let record):
            delta.record(try topics.apply(record), topicID: record.topicID)
        case .removeTopicRecord(let record):
            let topic = try topics.remove(record.topicID)
            delta.recordRemoval(of: topic)
            if configs.remove(.topic(topic.name)) { delta.configs.insert(.topic(topic.name)) }
        case .clearElrRecord(let record):
            for change in try topics.changesClearingEligibleLeaders(of: record.topicName) {
                delta.record(try topics.apply(change), topicID: change.topicID)
            }
        default: preconditionFailure("expected a topic or partition record")
        }
    }

    private mutating func replayNode(
        _ record: MetadataRecord, noting delta: inout MetadataDelta
    ) throws(ReplayError) {
        switch record {
        case .registerBrokerRecord(let record):
            brokers[record.brokerID] = BrokerRegistration(
                record, after: brokers[record.brokerID])
            delta.brokers.insert(record.brokerID)
        case .unregisterBrokerRecord(let record):
            _ = try registration(record.brokerID, epoch: record.brokerEpoch)
            brokers[record.brokerID] = nil
            delta.brokers.insert(record.brokerID)
        case .fenceBrokerRecord(let record):
            try change(record.id, epoch: record.epoch, noting: &delta) { $0.isFenced = true }
        case .unfenceBrokerRecord(let record):
            try change(record.id, epoch: record.epoch, noting: &delta) { $0.isFenced = false }
        case .brokerRegistrationChangeRecord(let record):
            try replay(record, noting: &delta)
        case .registerControllerRecord(let record):
            controllers[record.controllerID] = ControllerRegistration(record)
            delta.controllers.insert(record.controllerID)
        case .unregisterControllerRecord(let record):
            guard controllers[record.controllerID] != nil else {
                throw .inconsistent("controller \(record.controllerID) is not registered")
            }
            controllers[record.controllerID] = nil
            delta.controllers.insert(record.controllerID)
        default: preconditionFailure("expected a broker or controller record")
        }
    }

    private mutating func replay(
        _ record: BrokerRegistrationChangeRecord, noting delta: inout MetadataDelta
    ) throws(ReplayError) {
        guard -1...1 ~= record.fenced, 0...1 ~= record.inControlledShutdown else {
            throw .inconsistent(
                "the registration change record of broker \(record.brokerID) is malformed")
        }
        try change(record.brokerID, epoch: record.brokerEpoch, noting: &delta) { broker in
            // 1 fences, -1 unfences, and 0 means no change.
            if record.fenced != 0 { broker.isFenced = record.fenced == 1 }
            if record.inControlledShutdown == 1 { broker.inControlledShutdown = true }
            if !record.logDirs.isEmpty { broker.logDirs = record.logDirs.sorted() }
            if let cordoned = record.cordonedLogDirs { broker.cordonedLogDirs = cordoned }
        }
    }

    private func registration(
        _ id: Int32, epoch: Int64
    ) throws(ReplayError) -> BrokerRegistration {
        guard let broker = brokers[id] else {
            throw .inconsistent("broker \(id) is not registered")
        }
        guard broker.epoch == epoch else {
            throw .inconsistent(
                "a record names epoch \(epoch) of broker \(id), whose current epoch is "
                    + "\(broker.epoch)")
        }
        return broker
    }

    private mutating func change(
        _ id: Int32, epoch: Int64, noting delta: inout MetadataDelta,
        _ body: (inout BrokerRegistration) -> Void
    ) throws(ReplayError) {
        var broker = try registration(id, epoch: epoch)
        body(&broker)
        brokers[id] = broker
        delta.brokers.insert(id)
    }

    private mutating func replaySecurity(
        _ record: MetadataRecord, noting delta: inout MetadataDelta
    ) throws(ReplayError) {
        switch record {
        case .accessControlEntryRecord(let record):
            security.apply(record)
            delta.acls = true
        case .removeAccessControlEntryRecord(let record):
            try security.apply(record)
            delta.acls = true
        case .userScramCredentialRecord(let record):
            security.apply(record)
            delta.scram = true
        case .removeUserScramCredentialRecord(let record):
            try security.apply(record)
            delta.scram = true
        case .delegationTokenRecord(let record):
            security.apply(record)
            delta.delegationTokens = true
        case .removeDelegationTokenRecord(let record):
            security.apply(record)
            delta.delegationTokens = true
        default: preconditionFailure("expected an ACL, SCRAM or delegation token record")
        }
    }

    private mutating func replayTransaction(
        _ record: MetadataRecord, noting delta: inout MetadataDelta
    ) throws(ReplayError) {
        switch record {
        case .beginTransactionRecord(let record):
            guard transaction == nil else {
                throw .misplacedTransaction("BeginTransactionRecord inside an open transaction")
            }
            transaction = MetadataTransaction(name: record.name, image: self, delta: delta)
        case .endTransactionRecord:
            guard transaction != nil else {
                throw .misplacedTransaction("EndTransactionRecord without an open transaction")
            }
            transaction = nil
        case .abortTransactionRecord:
            guard let transaction else {
                throw .misplacedTransaction("AbortTransactionRecord without an open transaction")
            }
            self = transaction.image
            delta = transaction.delta
        default: preconditionFailure("expected a metadata transaction record")
        }
    }
}
