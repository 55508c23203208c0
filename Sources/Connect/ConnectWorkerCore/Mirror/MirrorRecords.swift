public import KafkaWire

/// Maps a record's offset in the source partition to its offset in the target partition.
public struct OffsetSync: Sendable, Equatable {
    public var partition: TopicPartition
    public var upstream: Int64
    public var downstream: Int64

    public init(_ partition: TopicPartition, upstream: Int64, downstream: Int64) {
        self.partition = partition
        self.upstream = upstream
        self.downstream = downstream
    }

    public func key() throws(WireError) -> [UInt8] {
        var writer = WireWriter()
        try writer.write(partition.topic, compact: false)
        writer.write(partition.partition)
        return writer.toArray()
    }

    public var value: [UInt8] {
        var writer = WireWriter()
        writer.write(upstream)
        writer.write(downstream)
        return writer.toArray()
    }

    public init(key: [UInt8], value: [UInt8]) throws(WireError) {
        // Viewing the arrays as raw bytes is safe, because `UInt8` has no padding.
        var keys = unsafe WireReader(key.span.bytes)
        let topic = try keys.readString(compact: false)
        partition = TopicPartition(topic: topic, partition: try keys.readInt32())
        var values = unsafe WireReader(value.span.bytes)
        upstream = try values.readInt64()
        downstream = try values.readInt64()
    }
}

/// A consumer group's committed offset, translated to the target cluster.
public struct Checkpoint: Sendable, Equatable {
    public var group: String
    /// The partition, with its topic name in the target cluster.
    public var partition: TopicPartition
    public var upstream: Int64
    public var downstream: Int64
    public var metadata: String

    public init(
        group: String, _ partition: TopicPartition, upstream: Int64, downstream: Int64,
        metadata: String = ""
    ) {
        self.group = group
        self.partition = partition
        self.upstream = upstream
        self.downstream = downstream
        self.metadata = metadata
    }

    public func key() throws(WireError) -> [UInt8] {
        var writer = WireWriter()
        try writer.write(group, compact: false)
        try writer.write(partition.topic, compact: false)
        writer.write(partition.partition)
        return writer.toArray()
    }

    public func value() throws(WireError) -> [UInt8] {
        var writer = WireWriter()
        writer.write(Int16(0))
        writer.write(upstream)
        writer.write(downstream)
        try writer.write(metadata, compact: false)
        return writer.toArray()
    }
}

/// A record that shows that a replication flow is alive.
public struct MirrorHeartbeat: Sendable, Equatable {
    public var source: String
    public var target: String
    /// Milliseconds since the epoch.
    public var timestamp: Int64

    public init(source: String, target: String, timestamp: Int64) {
        self.source = source
        self.target = target
        self.timestamp = timestamp
    }

    public func key() throws(WireError) -> [UInt8] {
        var writer = WireWriter()
        try writer.write(source, compact: false)
        try writer.write(target, compact: false)
        return writer.toArray()
    }

    public var value: [UInt8] {
        var writer = WireWriter()
        writer.write(Int16(0))
        writer.write(timestamp)
        return writer.toArray()
    }
}
