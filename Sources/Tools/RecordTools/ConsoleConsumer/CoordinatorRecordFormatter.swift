import KafkaText
import KafkaWire
import RecordDecoding
import ToolSupport

/// Writes records as the console consumer prints them.
protocol RecordFormatter {
    /// Appends the formatted record to `out`. Throws if the record is malformed.
    func write(_ record: ConsumedRecord, to out: inout [UInt8]) throws(Failure)
}

/// Prints nothing.
struct NoFormatter: RecordFormatter {
    func write(_ record: ConsumedRecord, to out: inout [UInt8]) {}
}

/// Prints selected record types of the coordinators' topics as JSON, one per line. The value may be
/// null (a tombstone).
struct CoordinatorRecordFormatter: RecordFormatter {
    private let schemas: [RecordSchema]

    /// Prints records whose key is one of the named types.
    private init(keys: [String]) {
        let known = RecordText.schemas.filter { schema in
            keys.contains { schema.name == $0 + "Key" || schema.name == $0 + "Value" }
        }
        schemas = known
    }

    /// Creates the equivalent of Kafka's formatter with this class name. Returns `nil` for other
    /// names.
    init?(className: some StringProtocol) {
        switch className {
        case "OffsetsMessageFormatter": self.init(keys: ["LegacyOffsetCommit", "OffsetCommit"])
        case "GroupMetadataMessageFormatter": self.init(keys: ["GroupMetadata"])
        case "TransactionLogMessageFormatter": self.init(keys: ["TransactionLog"])
        case "ShareGroupMessageFormatter":
            self.init(keys: [
                "ShareGroupMemberMetadata", "ShareGroupMetadata",
                "ShareGroupTargetAssignmentMetadata", "ShareGroupTargetAssignmentMember",
                "ShareGroupCurrentMemberAssignment", "ShareGroupStatePartitionMetadata",
            ])
        default: return nil
        }
    }

    func write(_ record: ConsumedRecord, to out: inout [UInt8]) throws(Failure) {
        guard let key = record.content.key else { return }
        do throws(WireError) {
            var reader = WireReader(key.span.bytes)
            let type = Int(try reader.readInt16())
            guard let schema = schemas.first(where: { $0.kind == .key(type) }) else { return }
            let keyJSON = JSONValue.members([
                "type": .integer(type), "data": try RecordDecoder.decode(schema, 0, from: &reader),
            ])
            let valueJSON = try record.content.value.map { bytes throws(WireError) in
                try value(bytes, type)
            }
            let json = JSONValue.members(["key": keyJSON, "value": valueJSON ?? .null])
            out += Array(json.description.utf8) + [0x0A]
        } catch {
            throw Failure("Could not read record at offset \(record.offset) due to: \(error)")
        }
    }

    private func value(_ bytes: [UInt8], _ type: Int) throws(WireError) -> JSONValue {
        guard let schema = schemas.first(where: { $0.kind == .value(type) }) else {
            throw .badValue("key type \(type) has no value schema")
        }
        var reader = WireReader(bytes.span.bytes)
        let version = Int(try reader.readInt16())
        let data = try RecordDecoder.decode(schema, version, from: &reader)
        return [
            "version": .integer(version), "data": RecordText.withStatusName(data),
        ]
    }
}
