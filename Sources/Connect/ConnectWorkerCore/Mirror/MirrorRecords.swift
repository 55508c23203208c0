package import KafkaRecords
import KafkaText
public import KafkaWire

/// The record headers that extend Kafka's formats, whose readers ignore them (ADR 79).
private enum MirrorHeader {
    /// The `TopicIdentity` of the remote topic.
    static let remote = "martlet.remote.topic"
    /// `OffsetSync.runLength`, in decimal.
    static let runLength = "martlet.run.length"

    static func make(_ key: String, _ text: String) -> RecordHeader {
        RecordHeader(key: key, value: Array(text.utf8))
    }

    static func text(_ key: String, in headers: [RecordHeader]) -> String? {
        headers.last { $0.key == key }?.value.map { String(decoding: $0, as: UTF8.self) }
    }

    static func remote(in headers: [RecordHeader]) -> TopicIdentity? {
        guard let text = text(remote, in: headers) else { return nil }
        // A worker's default header converter writes bytes in Base64.
        return TopicIdentity(text)
            ?? Base64.decode(text).flatMap { TopicIdentity(String(decoding: $0, as: UTF8.self)) }
    }
}

/// Maps a record's offset in the source partition to its offset in the target partition.
public struct OffsetSync: Sendable, Equatable {
    public var partition: TopicPartition
    public var upstream: Int64
    public var downstream: Int64
    /// The number of records up to this one whose offsets are consecutive in both partitions.
    package var runLength: Int64 = 1
    /// The topic that `downstream` refers to; nil if the writer did not record it.
    package var remote: TopicIdentity?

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

    /// The headers for `remote` and `runLength`.
    package var headers: [RecordHeader] {
        let length = MirrorHeader.make(MirrorHeader.runLength, "\(runLength)")
        return [remote.map { MirrorHeader.make(MirrorHeader.remote, "\($0)") }, length]
            .compactMap { $0 }
    }

    /// Decodes a record. Returns nil if it is not a valid offset sync.
    package init?(key: [UInt8], value: [UInt8], headers: [RecordHeader]) {
        guard let plain = try? OffsetSync(key: key, value: value) else { return nil }
        self = plain
        remote = MirrorHeader.remote(in: headers)
        runLength = MirrorHeader.text(MirrorHeader.runLength, in: headers).flatMap(Int64.init) ?? 1
        guard runLength >= 1, runLength - 1 <= min(upstream, downstream),
            max(upstream, downstream) < .max - 1
        else { return nil }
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
    /// The topic that `downstream` refers to; nil if the writer did not record it.
    package var remote: TopicIdentity?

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

    /// The header for `remote`.
    package var headers: [RecordHeader] {
        remote.map { [MirrorHeader.make(MirrorHeader.remote, "\($0)")] } ?? []
    }

    /// Decodes a record. Returns nil if it is not a valid checkpoint of version 0.
    package init?(key: [UInt8], value: [UInt8], headers: [RecordHeader]) {
        // Viewing the arrays as raw bytes is safe, because `UInt8` has no padding.
        var keys = unsafe WireReader(key.span.bytes)
        var values = unsafe WireReader(value.span.bytes)
        do throws(WireError) {
            guard try values.readInt16() == 0 else { return nil }
            group = try keys.readString(compact: false)
            let topic = try keys.readString(compact: false)
            partition = TopicPartition(topic: topic, partition: try keys.readInt32())
            upstream = try values.readInt64()
            downstream = try values.readInt64()
            metadata = try values.readString(compact: false)
        } catch { return nil }
        remote = MirrorHeader.remote(in: headers)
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
