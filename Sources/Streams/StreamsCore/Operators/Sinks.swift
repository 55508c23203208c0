import ClientCore
import KafkaRecords

extension Stream {
    /// Returns a record's partition, from 0 to one less than the topic's partition count, or `nil`
    /// for the partition of its serialized key. The value is `nil` for a tombstone.
    public typealias Partitioner =
        @Sendable (Record<Key, Value?>, _ partitionCount: Int32) throws -> Int32?

    /// The way in which a sink chooses partitions.
    @usableFromInline enum Placement: Sendable {
        /// Leaves the choice to the producer.
        case byKey
        /// Hashes a windowed key without its window, so that a key's windows share a partition.
        case byKeyWithoutWindow
        case custom(Partitioner)
        /// Takes the partition from the message, regardless of the partition count.
        case fixed(@Sendable (Message<Key, Value>) -> Int32?)

        /// Returns the default for an output topic with this key format.
        @inlinable static func standard(_ key: Format<Key>) -> Placement {
            key.windowSuffixSize > 0 ? .byKeyWithoutWindow : .byKey
        }
    }

    /// Writes the records to a topic. Windowed keys are partitioned without their windows.
    @inlinable public func to(_ topic: Topic<Key, Value>) {
        send(to: topic.name, topic.key, topic.value, .standard(topic.key))
    }

    /// Writes each record to the partition of a topic that `partitioner` returns.
    @inlinable public func to(_ topic: Topic<Key, Value>, partitioner: @escaping Partitioner) {
        send(to: topic.name, topic.key, topic.value, .custom(partitioner))
    }

    /// Writes each record to the topic that `topic` returns. That topic must exist. Tombstones are
    /// skipped.
    @_disfavoredOverload @inlinable public func to(
        value: Format<Value>? = nil, _ topic: @escaping @Sendable (Record<Key, Value>) -> String
    ) {
        route(value) { message, context in context.record(message).map(topic) }
    }

    /// Writes each record or tombstone to the topic that `topic` returns without reading the value.
    @inlinable public func to(
        value: Format<Value>? = nil, _ topic: @escaping @Sendable (RecordEnvelope<Key>) -> String
    ) {
        includingTombstones.to(value: value) { topic(RecordEnvelope($0)) }
    }

    /// Adds a sink that chooses a topic for each message, and skips those that get none.
    @inlinable func route(
        _ format: Format<Value>?,
        _ topic: @escaping @Sendable (Message<Key, Value>, TaskContext) throws -> String?
    ) {
        guard let format = format ?? value else {
            return flow.report(
                "cannot write values that have no format to a topic: pass one as value:")
        }
        send(to: nil, key, format, .standard(key), topic)
    }

    /// Adds a sink. `choose` is only called if it has no fixed topic `name`.
    @inlinable func send(
        to name: String?, _ keys: Format<Key>, _ values: Format<Value>, _ placement: Placement,
        _ choose: @escaping @Sendable (Message<Key, Value>, TaskContext) throws -> String? = {
            _, _ in nil
        }
    ) {
        let input = step
        let number = flow.add(.sink(topic: name), inputs: [step]) { context, _ in
            context.outlet(of: input, Key.self, Value.self).add { message in
                guard let topic = try name ?? choose(message, context) else {
                    return context.skip(.noValue)
                }
                let key = try keys.bytes(of: message.key)
                var partition: Int32?
                switch placement {
                case .byKey: break
                case .fixed(let fixed): partition = fixed(message)
                case .byKeyWithoutWindow:
                    partition = context.partition(of: key, less: keys.windowSuffixSize, in: topic)
                case .custom(let partitioner):
                    partition = try context.partition(in: topic) {
                        try partitioner(context.nullableRecord(message), $0)
                    }
                }
                try context.send(
                    resultTo: topic, partition, key: key,
                    value: try values.bytes(of: message.value),
                    message.timestamp)
            }
        }
        switch placement {
        case .byKey, .fixed: break
        case .byKeyWithoutWindow, .custom: flow.steps[number].choosesPartitions = true
        }
    }
}

extension TaskContext {
    private func partitionCount(of topic: String) -> Int? {
        if let last = lastPartitionCount, last.topic == topic { return last.count }
        let count = partitionCounts[topic]
        lastPartitionCount = (topic, count)
        return count
    }

    /// Returns the partition of a key without its last `suffix` bytes. If the topic's partition
    /// count is unknown, the result is negative, for `ProducerRecord.resolvePartition`.
    @usableFromInline func partition(
        of key: [UInt8]?, less suffix: Int, in topic: String
    ) -> Int32? {
        guard let key else { return nil }
        let base = Array(key.dropLast(suffix))
        func remainder(_ count: Int) -> Int32 {
            Partitioning.murmur2.partition(of: base, count: count) ?? 0
        }
        if let count = partitionCount(of: topic) { return remainder(count) }
        // The hash has 31 bits, so it equals this remainder, unless it is the odd number `max`.
        let hash = remainder(Int(Int32.max))
        return hash == 0 && remainder(2) == 1 ? ~Int32.max : ~hash
    }

    /// Calls a custom partitioner with the topic's partition count, and validates its result.
    @usableFromInline func partition(
        in topic: String, _ choose: (Int32) throws -> Int32?
    ) throws -> Int32? {
        guard let count = partitionCount(of: topic) else {
            throw PartitionerError(description: "the partition count of topic \(topic) is unknown")
        }
        guard let partition = try choose(Int32(count)) else { return nil }
        guard (0..<count).contains(Int(partition)) else {
            throw PartitionerError(
                description: "the partitioner of topic \(topic) returned \(partition): return a "
                    + "partition from 0 to \(count - 1), or nil")
        }
        return partition
    }
}

/// A custom partitioner cannot be applied, or returned a partition that does not exist.
struct PartitionerError: Error, CustomStringConvertible {
    let description: String
}

extension ProducerRecord {
    /// Whether `partition` holds the complement of a key's hash, because the task that chose the
    /// record's topic did not know its partition count.
    package var needsPartitionCount: Bool { (partition ?? 0) < 0 }

    /// Replaces such a hash with the partition.
    package mutating func resolvePartition(count: Int) {
        if let hash = partition, hash < 0 { partition = ~hash % Int32(count) }
    }
}
