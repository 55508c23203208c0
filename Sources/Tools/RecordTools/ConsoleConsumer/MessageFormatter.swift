import KafkaRecords
import KafkaWire
import ToolSupport

/// A record as the console consumer prints it.
struct ConsumedRecord {
    var topic: String
    var partition: Int32
    var offset: Offset
    /// Milliseconds since 1970, -1 for none.
    var timestamp: Int64
    var timestampType: TimestampType
    var leaderEpoch: LeaderEpoch
    var content: ConsoleRecord
    /// How often a share group has acquired the record; `nil` for other consumers.
    var deliveryCount: Int?
}

/// Prints records by the properties of Kafka's own formatter (`--formatter-property`).
struct MessageFormatter: RecordFormatter {
    private var printsTimestamp = false
    private var printsPartition = false
    private var printsOffset = false
    private var printsDelivery = false
    private var printsEpoch = false
    private var printsHeaders = false
    private var printsKey = false
    private var printsValue = true
    private var keySeparator = Array("\t".utf8)
    private var lineSeparator = Array("\n".utf8)
    private var headersSeparator = Array(",".utf8)
    private var nullLiteral = Array("null".utf8)
    private let keyDeserializer: Deserializer
    private let valueDeserializer: Deserializer
    private let headersDeserializer: Deserializer

    /// Accepts `print.timestamp`, `print.key`, `print.offset`, `print.partition`, `print.headers`,
    /// `print.epoch`, `print.delivery`, `print.value`, `key.separator`, `line.separator`,
    /// `headers.separator`, `null.literal`, `key.deserializer`, `value.deserializer` and
    /// `headers.deserializer`. Throws for a deserializer that is not built into Kafka, because Java
    /// classes cannot be loaded.
    init(_ properties: [String: String]) throws(Failure) {
        func deserializer(_ name: String) throws(Failure) -> Deserializer {
            guard let value = properties[name] else { return .string }
            guard let known = Deserializer(className: value) else {
                throw Failure(
                    "\(name)=\(value) names a Java class, which this tool cannot load.",
                    remedy: "Use one of Kafka's built-in deserializers, such as "
                        + "LongDeserializer, or omit the property to print the raw bytes.")
            }
            return known
        }
        keyDeserializer = try deserializer("key.deserializer")
        valueDeserializer = try deserializer("value.deserializer")
        headersDeserializer = try deserializer("headers.deserializer")
        func flag(_ name: String, _ value: inout Bool) {
            if let text = properties[name] { value = text.trimmed.lowercased() == "true" }
        }
        func bytes(_ name: String, _ value: inout [UInt8]) {
            if let text = properties[name] { value = Array(text.utf8) }
        }
        flag("print.timestamp", &printsTimestamp)
        flag("print.partition", &printsPartition)
        flag("print.offset", &printsOffset)
        flag("print.delivery", &printsDelivery)
        flag("print.epoch", &printsEpoch)
        flag("print.headers", &printsHeaders)
        flag("print.key", &printsKey)
        flag("print.value", &printsValue)
        bytes("key.separator", &keySeparator)
        bytes("line.separator", &lineSeparator)
        bytes("headers.separator", &headersSeparator)
        bytes("null.literal", &nullLiteral)
    }

    /// Appends the record's line to `out`.
    ///
    /// As in Kafka, the last column ends with the line separator, and all others with the key
    /// separator.
    func write(_ record: ConsumedRecord, to out: inout [UInt8]) throws(Failure) {
        var columns: [[UInt8]] = []
        if printsTimestamp {
            columns.append(
                Array(
                    (record.timestamp < 0
                        ? "NO_TIMESTAMP" : "\(record.timestampType.name):\(record.timestamp)").utf8)
            )
        }
        if printsPartition { columns.append(Array("Partition:\(record.partition)".utf8)) }
        if printsOffset { columns.append(Array("Offset:\(record.offset)".utf8)) }
        if printsDelivery {
            let count = record.deliveryCount.map { "\($0)" } ?? "NOT_PRESENT"
            columns.append(Array("Delivery:\(count)".utf8))
        }
        if printsEpoch {
            let epoch = record.leaderEpoch
            columns.append(Array("Epoch:\(epoch == .none ? "NOT_PRESENT" : "\(epoch)")".utf8))
        }
        if printsHeaders { columns.append(try headers(record)) }
        if printsKey {
            columns.append(try text(record.content.key, keyDeserializer, "key", of: record))
        }
        if !printsValue && columns.isEmpty { return }
        let value =
            printsValue
            ? try text(record.content.value, valueDeserializer, "value", of: record) : []
        for (index, column) in columns.enumerated() {
            out += column
            out += printsValue || index < columns.count - 1 ? keySeparator : lineSeparator
        }
        guard printsValue else { return }
        out += value
        out += lineSeparator
    }

    /// Returns the printable form of a key or value. Null is never passed to the deserializer.
    private func text(
        _ bytes: [UInt8]?, _ deserializer: Deserializer, _ what: String, of record: ConsumedRecord
    ) throws(Failure) -> [UInt8] {
        guard let bytes else { return nullLiteral }
        do throws(Failure) { return try deserializer.text(bytes) } catch {
            throw Failure(
                "The \(what) of the record at offset \(record.offset) of "
                    + "\(record.topic)-\(record.partition) cannot be read: \(error.message)")
        }
    }

    private func headers(_ record: ConsumedRecord) throws(Failure) -> [UInt8] {
        let headers = record.content.headers
        guard !headers.isEmpty else { return Array("NO_HEADERS".utf8) }
        var out: [UInt8] = []
        for (index, header) in headers.enumerated() {
            if index > 0 { out += headersSeparator }
            out += Array("\(header.key):".utf8)
            out += try text(
                header.value, headersDeserializer, "header \(header.key)", of: record)
        }
        return out
    }
}
