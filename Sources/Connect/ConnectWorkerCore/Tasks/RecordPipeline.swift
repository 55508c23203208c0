public import ConnectCore
public import KafkaConfig
public import KafkaRecords

/// A serialized record.
public struct KafkaRecord: Sendable, Equatable {
    public var topic: String
    /// Nil lets the producer choose.
    public var partition: Int32?
    public var key: [UInt8]?
    public var value: [UInt8]?
    public var headers: [RecordHeader] = []
    /// Milliseconds since the epoch. Nil means no timestamp when consuming, and the time of sending
    /// when producing.
    public var timestamp: Int64?

    public init(
        topic: String, partition: Int32? = nil, key: [UInt8]? = nil, value: [UInt8]?,
        headers: [RecordHeader] = [], timestamp: Int64? = nil
    ) {
        self.topic = topic
        self.partition = partition
        self.key = key
        self.value = value
        self.headers = headers
        self.timestamp = timestamp
    }
}

/// The transforms and converters between a connector's task and Kafka. Each instance belongs to one
/// task.
public struct RecordPipeline: Sendable {
    private struct Named<Instance: Sendable>: Sendable {
        let className: String
        var instance: Instance
    }

    private var transforms: TransformationChain
    private var keys: Named<any Converter>
    private var values: Named<any Converter>
    /// Whether the key converter requested the most recent schema lookup.
    private var isLookupForKey = false
    private var headers: Named<any HeaderConverter>

    /// - Parameters:
    ///   - config: the connector's config.
    ///   - worker: the worker's properties, whose converters apply unless the connector sets its
    ///     own.
    /// - Throws: `ConfigError` naming the invalid key.
    public init(
        _ config: [String: String], worker: [String: String], _ catalog: RecordPlugins
    ) throws(ConfigError) {
        keys = try Self.converter("key", config, worker, catalog.converters)
        values = try Self.converter("value", config, worker, catalog.converters)
        headers = try Self.converter("header", config, worker, catalog.headerConverters)
        transforms = try TransformationChain(
            config, transformations: catalog.transformations, predicates: catalog.predicates)
    }

    private static func converter<Instance: Sendable>(
        _ kind: String, _ config: [String: String], _ worker: [String: String],
        _ table: PluginTable<Instance>
    ) throws(ConfigError) -> Named<Instance> {
        let key = "\(kind).converter"
        // A connector that sets the class inherits none of the worker's properties for that
        // converter.
        let source = config[key] == nil ? worker : config
        let name = source[key] ?? (kind == "header" ? "SimpleHeaderConverter" : nil)
        guard let name else { throw .missing(name: key) }
        let made = try table.make(
            name, namedBy: key, source, under: "\(key).", fixed: ["converter.type": kind])
        return Named(className: made.className, instance: made.instance)
    }

    // MARK: Schemas

    /// Returns the schema lookup that the last conversion needs. Retry the record after
    /// `applyLookup`.
    public mutating func takeLookup() -> SchemaLookup? {
        let lookups = [keys.instance.takeLookup(), values.instance.takeLookup()]
        isLookupForKey = lookups[0] != nil
        return lookups[0] ?? lookups[1]
    }

    /// Passes the result to the converter that requested it. The other may use another schema
    /// language.
    ///
    /// - Throws: `RecordFailure` for a schema that the converter cannot use.
    public mutating func applyLookup(
        _ lookup: SchemaLookup, _ answer: SchemaLookupResult
    ) throws(RecordFailure) {
        if isLookupForKey {
            try attempt(.keyConverter, keys.className) { () throws(DataError) in
                try keys.instance.applyLookup(lookup, answer)
            }
        } else {
            try attempt(.valueConverter, values.className) { () throws(DataError) in
                try values.instance.applyLookup(lookup, answer)
            }
        }
    }

    // MARK: Records

    /// Transforms and serializes a source record. Returns nil if the record is dropped.
    ///
    /// - Throws: `RecordFailure`.
    public mutating func toKafka(_ record: ConnectRecord) throws(RecordFailure) -> KafkaRecord? {
        if record.isOffsetOnly { return nil }
        var record = record
        guard try transform(&record) else { return nil }
        let topic = record.topic
        var converted = KafkaRecord(
            topic: topic, partition: record.partition, value: nil, timestamp: record.timestamp)
        for header in record.headers {
            let bytes = try attempt(.headerConverter, headers.className) { () throws(DataError) in
                try headers.instance.fromConnect(
                    topic: topic, header: header.key, header.content)
            }
            converted.headers.append(RecordHeader(key: header.key, value: bytes))
        }
        converted.key = try attempt(.keyConverter, keys.className) { () throws(DataError) in
            try keys.instance.fromConnect(topic: topic, record.key)
        }
        converted.value = try attempt(.valueConverter, values.className) { () throws(DataError) in
            try values.instance.fromConnect(topic: topic, record.value)
        }
        return converted
    }

    /// Deserializes and transforms a record for a sink. Returns nil if a transform drops it.
    ///
    /// - Throws: `RecordFailure`.
    public mutating func fromKafka(
        _ record: KafkaRecord, partition: Int32, offset: Int64, timestampType: TimestampType
    ) throws(RecordFailure) -> SinkRecord? {
        let topic = record.topic
        let key = try attempt(.keyConverter, keys.className) { () throws(DataError) in
            try keys.instance.toConnect(topic: topic, record.key)
        }
        let value = try attempt(.valueConverter, values.className) { () throws(DataError) in
            try values.instance.toConnect(topic: topic, record.value)
        }
        var converted = ConnectRecord(
            topic: topic, partition: partition, key: key, value: value,
            timestamp: record.timestamp, offset: offset)
        for header in record.headers {
            let content = try attempt(.headerConverter, headers.className) { () throws(DataError) in
                try headers.instance.toConnect(topic: topic, header: header.key, header.value)
            }
            converted.headers.append(ConnectHeader(header.key, content))
        }
        var sinkRecord = SinkRecord(
            converted, partition: partition, offset: offset,
            timestampType: record.timestamp == nil ? nil : timestampType)
        guard try transform(&sinkRecord.record) else { return nil }
        return sinkRecord
    }

    /// Applies the transforms. Returns whether the record is kept.
    private mutating func transform(_ record: inout ConnectRecord) throws(RecordFailure) -> Bool {
        do throws(TransformationChain.Failure) {
            return try transforms.apply(&record) == .keep
        } catch {
            throw RecordFailure(
                .transformation, error.className, exception: DataError.javaClassName,
                error.cause.description)
        }
    }
}

/// Runs `body`, adding the stage and class name to its error.
private func attempt<Value>(
    _ stage: RecordStage, _ className: String, _ body: () throws(DataError) -> Value
) throws(RecordFailure) -> Value {
    do throws(DataError) { return try body() } catch {
        throw RecordFailure(
            stage, className, exception: DataError.javaClassName, error.description)
    }
}
