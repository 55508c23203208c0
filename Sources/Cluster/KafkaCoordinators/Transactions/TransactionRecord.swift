public import KafkaProtocol
import KafkaText
public import KafkaWire

/// A record of `__transaction_state`: a transactional id and its state, or `nil` for a tombstone.
public struct TransactionRecord: CoordinatorRecord, Equatable {
    public var key: TransactionLogKey
    public var value: TransactionLogValue?
    /// The version of the value: 1 (flexible, KIP-890) from transaction version 1 on, else 0.
    public var valueVersion: Int16

    public init(_ key: TransactionLogKey, _ value: TransactionLogValue?, valueVersion: Int16) {
        self.key = key
        self.value = value
        self.valueVersion = valueVersion
    }

    public func encodedKey() throws(WireError) -> [UInt8] { try key.coordinatorKey() }

    public func encodedValue() throws(WireError) -> [UInt8]? {
        guard let value else { return nil }
        return try value.coordinatorValue(version: valueVersion)
    }

    public static func decode(
        key: RawSpan, value: RawSpan?
    ) throws(WireError) -> TransactionRecord? {
        var reader = WireReader(key)
        guard try reader.readInt16() == TransactionLogKey.recordType else { return nil }
        let key = try TransactionLogKey(from: &reader, version: 0)
        guard let value else { return TransactionRecord(key, nil, valueVersion: 0) }
        var valueReader = WireReader(value)
        let version = try valueReader.readInt16()
        let decoded = try TransactionLogValue(from: &valueReader, version: version)
        guard TransactionState(rawValue: decoded.transactionStatus)?.isLogged == true else {
            throw .badValue("invalid transaction status \(decoded.transactionStatus)")
        }
        return TransactionRecord(key, decoded, valueVersion: version)
    }
}

extension TransactionRecord {
    /// Creates the record of `transaction`, or a tombstone if it is `nil`.
    ///
    /// - Parameter level: The cluster's `transaction.version`. Level 0 writes a version 0 value,
    ///   which has no previous or next producer id and no client version.
    init(_ id: String, _ transaction: Transaction?, level: Int16) {
        key = TransactionLogKey(transactionalID: id)
        valueVersion = level >= 1 ? 1 : 0
        value = transaction.map { TransactionLogValue($0, version: level >= 1 ? 1 : 0) }
    }
}

extension TransactionLogValue {
    fileprivate init(_ transaction: Transaction, version: Int16) {
        self.init(
            producerID: transaction.producer.id.rawValue,
            producerEpoch: transaction.producer.epoch,
            transactionTimeoutMs: transaction.timeoutMs,
            transactionStatus: transaction.state.rawValue,
            transactionPartitions: nil,
            transactionLastUpdateTimestampMs: transaction.lastUpdateMs,
            transactionStartTimestampMs: transaction.startMs)
        if transaction.state != .empty {
            transactionPartitions = transaction.partitions.byTopic.map {
                PartitionsSchema(topic: $0.topic, partitionIDs: $0.partitions)
            }
        }
        guard version >= 1 else { return }
        previousProducerID = transaction.previousID.rawValue
        nextProducerID = transaction.nextID.rawValue
        clientTransactionVersion = transaction.version
    }
}

extension Transaction {
    /// Creates the state from a log record.
    ///
    /// - Precondition: The record's status is one that `TransactionRecord.decode` accepts.
    init(_ value: TransactionLogValue) {
        self.init(
            id: ProducerID(value.producerID), timeoutMs: value.transactionTimeoutMs,
            now: value.transactionLastUpdateTimestampMs)
        guard let state = TransactionState(rawValue: value.transactionStatus) else {
            preconditionFailure("invalid transaction status \(value.transactionStatus)")
        }
        self.state = state
        producer.epoch = value.producerEpoch
        previousID = ProducerID(value.previousProducerID)
        nextID = ProducerID(value.nextProducerID)
        startMs = value.transactionStartTimestampMs
        version = value.clientTransactionVersion
        guard state != .empty else { return }
        for topic in value.transactionPartitions ?? [] {
            // Replace U+212A KELVIN SIGN with "K", so that the markers reach the topic that has the
            // records. Martlet 0.1.0 accepted that character for the "K" of a topic name.
            let name = String(
                String.UnicodeScalarView(
                    topic.topic.unicodeScalars.map { $0 == "\u{212A}" ? "K" : $0 }))
            for partition in topic.partitionIDs {
                partitions.insert(TopicPartition(topic: name, partition: partition))
            }
        }
    }
}

extension Collection where Element == TopicPartition {
    /// The partitions grouped by topic, both sorted.
    public var byTopic: [(topic: String, partitions: [Int32])] {
        var topics: [(topic: String, partitions: [Int32])] = []
        for partition in sorted() {
            if topics.last?.topic.hasSameBytes(as: partition.topic) == true {
                topics[topics.count - 1].partitions.append(partition.partition)
            } else {
                topics.append((partition.topic, [partition.partition]))
            }
        }
        return topics
    }
}
