import KafkaProtocol
import KafkaWire

/// A Metadata response whose brokers and partitions are already encoded, so that responses can
/// share them. It has the same wire format as `MetadataResponse`, and can only be sent.
public struct EncodedMetadataResponse: ThrottledResponse {
    public static var validVersions: ClosedRange<Int16> { MetadataResponse.validVersions }
    public static var apiKey: APIKey { .metadata }

    /// All fields other than the brokers and partitions.
    private var fields = MetadataResponse()
    /// The version in which the brokers and partitions are encoded; `nil` if there are none.
    private var version: Int16?
    private var brokers: Result<[UInt8], WireError>?
    /// The partitions of each topic in `fields`; `nil` for a topic that has only an error.
    private var partitions: [EncodedPartitions?] = []

    public var throttleTimeMs: Int32 {
        get { fields.throttleTimeMs }
        set { fields.throttleTimeMs = newValue }
    }

    /// The error codes of the topics and partitions that have an error.
    public var errorCodes: [Int16] {
        var codes = fields.topics.map(\.errorCode).filter { $0 != 0 }
        for case let encoded? in partitions { codes += encoded.errorCodes }
        return codes
    }

    /// Creates a response without brokers and topics.
    public init() {}

    /// Completes `outline`.
    ///
    /// - Parameter encode: Returns the result of `encoder.partitions(of:)`, possibly from a cache.
    public init(
        _ outline: MetadataOutline, encoder: MetadataEncoder,
        partitions encode: (TopicImage) -> EncodedPartitions
    ) {
        precondition(
            outline.fields.topics.count == outline.topics.count,
            "topics must not be added to an outline or removed from it")
        fields = outline.fields
        version = encoder.version
        brokers = encoder.brokers
        partitions = outline.topics.map { $0.map(encode) }
    }

    /// Completes `outline` with brokers and partitions that are encoded for this response alone.
    public init(
        _ outline: MetadataOutline, of cluster: ClusterView, version: Int16,
        lingering: Set<Int32> = []
    ) {
        let encoder = MetadataEncoder(cluster, version: version, lingering: lingering)
        self.init(outline, encoder: encoder, partitions: encoder.partitions(of:))
    }

    /// Always throws `badValue`; a receiver decodes `MetadataResponse`.
    public init(from reader: inout WireReader, version: Int16) throws(WireError) {
        throw .badValue("an encoded Metadata response can only be sent")
    }

    /// Writes the response. Throws `unsupportedVersion` for any version but that of its encoder.
    public func encode(to writer: inout WireWriter, version: Int16) throws(WireError) {
        guard let brokers else { return try fields.encode(to: &writer, version: version) }
        guard version == self.version else { throw .unsupportedVersion(version) }
        let isFlexible = version >= 9
        if version >= 3 { writer.write(fields.throttleTimeMs) }
        writer.writeRaw(try brokers.get())
        if version >= 2 { try writer.write(fields.clusterID, compact: isFlexible) }
        if version >= 1 { writer.write(fields.controllerID) }
        writer.writeArrayCount(fields.topics.count, compact: isFlexible)
        for (topic, encoded) in zip(fields.topics, partitions) {
            guard let encoded else {
                try topic.encode(to: &writer, version: version)
                continue
            }
            writer.write(topic.errorCode)
            try writer.write(topic.name, compact: isFlexible)
            if version >= 10 { writer.write(topic.topicID) }
            if version >= 1 { writer.write(topic.isInternal) }
            writer.writeRaw(encoded.bytes)
            if version >= 8 { writer.write(topic.topicAuthorizedOperations) }
            if isFlexible { writer.writeUnsignedVarint(0) }
        }
        if (8...10).contains(version) { writer.write(fields.clusterAuthorizedOperations) }
        if version >= 13 { writer.write(fields.errorCode) }
        if isFlexible { writer.writeUnsignedVarint(0) }
    }
}
