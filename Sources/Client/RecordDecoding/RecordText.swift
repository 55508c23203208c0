import BlockingAdmin
import KafkaRecords
import KafkaText
import KafkaWire

/// How `dump-log` prints keys and values.
package enum RecordText {
    /// The printable key and value of a record; `nil` for a part that is omitted.
    package typealias Parts = (key: String?, value: String?)
    /// Turns a record's key and value to text.
    package typealias Parser = @Sendable (Record) throws(Failure) -> Parts

    /// Every record type that Kafka keeps in its own topics.
    package static let schemas = RecordSchema.parse(RecordSchemas.text)
    private static func schema(_ name: String) -> RecordSchema? {
        schemas.first { $0.name == name }
    }

    /// Decodes the key and value as UTF-8, replacing invalid sequences.
    package static func plain(_ record: Record) -> Parts {
        (
            record.key.map { String(decoding: $0, as: UTF8.self) },
            record.value.map { String(decoding: $0, as: UTF8.self) }
        )
    }

    /// Decodes a record of `__cluster_metadata`: frame version, type, version, fields (KIP-746).
    package static func clusterMetadata(_ record: Record) -> Parts {
        (nil, framed(record, union: "MetadataRecord", hasFrameVersion: true, "at"))
    }

    /// Decodes a record of `__remote_log_metadata` (KIP-405) as JSON, where Kafka prints Java
    /// objects.
    package static func remoteLogMetadata(_ record: Record) -> Parts {
        let union = schemas.lazy.compactMap { schema -> String? in
            guard case .record(_, let union) = schema.kind, union != "MetadataRecord" else {
                return nil
            }
            return union
        }.first
        return (nil, framed(record, union: union ?? "", hasFrameVersion: false, "at offset"))
    }

    private static func framed(
        _ record: Record, union: String, hasFrameVersion: Bool, _ preposition: String
    ) -> String {
        let bytes = record.value ?? []
        do {
            var reader = WireReader(bytes.span.bytes)
            if hasFrameVersion, try reader.readUnsignedVarint() != 1 {
                throw WireError.badValue("unknown frame version")
            }
            let type = Int(try reader.readUnsignedVarint())
            let version = Int(try reader.readUnsignedVarint())
            guard
                let schema = schemas.first(where: { $0.kind == .record(type, union: union) })
            else { throw WireError.badValue("unknown record type \(type)") }
            let data = try RecordDecoder.decode(schema, version, from: &reader)
            return JSONValue.members([
                "type": .string(constantName(schema.name)), "version": .integer(version),
                "data": data,
            ]).description
        } catch {
            return "Error \(preposition) \(record.offset), skipping. \(error)"
        }
    }

    /// Converts `PartitionChangeRecord` to `PARTITION_CHANGE_RECORD`.
    static func constantName(_ name: String) -> String {
        var text = ""
        for character in RecordSchema.kafkaName(name) {
            if character.isUppercase, !text.isEmpty { text += "_" }
            text += character.uppercased()
        }
        return text
    }

    /// Returns a parser for records of `__consumer_offsets`, `__transaction_state` or
    /// `__share_group_state`.
    ///
    /// `names` selects the coordinator's schemas, because type numbers overlap between
    /// coordinators.
    static func coordinator(
        _ names: [String],
        _ adjust: @escaping @Sendable (inout JSONValue, RecordSchema) -> Void = { _, _ in }
    ) -> Parser {
        let known = schemas.filter { names.contains($0.name) }
        return { record throws(Failure) in
            guard let key = record.key else {
                throw Failure(
                    "Failed to decode message at offset \(record.offset) using the specified "
                        + "decoder (message had a missing key)")
            }
            return coordinatorParts(key, record, known, adjust)
        }
    }

    private static func coordinatorParts(
        _ key: [UInt8], _ record: Record, _ known: [RecordSchema],
        _ adjust: (inout JSONValue, RecordSchema) -> Void
    ) -> Parts {
        do {
            var reader = WireReader(key.span.bytes)
            let type = Int(try reader.readInt16())
            guard let schema = known.first(where: { $0.kind == .key(type) }) else {
                return ("Unknown record type \(type) at offset \(record.offset), skipping.", nil)
            }
            let data = try RecordDecoder.decode(schema, 0, from: &reader)
            let keyText = JSONValue.members(["type": .string("\(type)"), "data": data]).description
            guard let value = record.value else { return (keyText, "<DELETE>") }
            var valueReader = WireReader(value.span.bytes)
            let version = Int(try valueReader.readInt16())
            guard let valueSchema = known.first(where: { $0.kind == .value(type) }) else {
                throw WireError.badValue("key type \(type) has no value schema")
            }
            var content = try RecordDecoder.decode(valueSchema, version, from: &valueReader)
            adjust(&content, valueSchema)
            let json = JSONValue.members(["version": .string("\(version)"), "data": content])
            return (keyText, json.description)
        } catch {
            return ("Error at offset \(record.offset), skipping. \(error)", nil)
        }
    }
}

extension RecordText {
    /// Parses records of `__consumer_offsets`, including the subscriptions and assignments of
    /// consumer group members.
    package static var offsets: Parser {
        let apart = ["TransactionLog", "ShareSnapshot", "ShareUpdate"]
        let names = schemas.map(\.name).filter { name in !apart.contains { name.hasPrefix($0) } }
        return coordinator(names) { value, schema in
            guard schema.name == "GroupMetadataValue",
                value["protocolType"]?.string == "consumer"
            else { return }
            value = value.replacing("members") { members in
                .array(
                    (members.array ?? []).map { member in
                        member.replacing("subscription") {
                            protocolData($0, "ConsumerProtocolSubscription")
                        }.replacing("assignment") { protocolData($0, "ConsumerProtocolAssignment") }
                    })
            }
        }
    }

    /// Parses records of `__transaction_state`, showing the status by name.
    package static var transactions: Parser {
        coordinator(["TransactionLogKey", "TransactionLogValue"]) { value, _ in
            value = withStatusName(value)
        }
    }

    /// Replaces a transaction's numeric status with its name. Other values are returned unchanged.
    package static func withStatusName(_ value: JSONValue) -> JSONValue {
        let states = [
            "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort",
            "Dead", "PrepareEpochFence",
        ]
        return value.replacing("transactionStatus") { status in
            guard let id = status.int64 else { return status }
            let isKnown = states.indices.contains(Int(id))
            return .string(isKnown ? states[Int(id)] : "\(id)")
        }
    }

    /// Parses records of `__share_group_state`.
    package static var shareState: Parser {
        coordinator([
            "ShareSnapshotKey", "ShareSnapshotValue", "ShareUpdateKey", "ShareUpdateValue",
        ])
    }

    /// Decodes a member's subscription or assignment. Malformed bytes are returned unchanged.
    private static func protocolData(_ value: JSONValue, _ name: String) -> JSONValue {
        guard let bytes = value.string.flatMap({ Base64.decode($0) }), let schema = schema(name)
        else {
            return value
        }
        do {
            var reader = WireReader(bytes.span.bytes)
            let version = Int(try reader.readInt16())
            return try RecordDecoder.decode(schema, version, from: &reader)
        } catch {
            return value
        }
    }

    /// Formats a control record's contents as Kafka prints them after the record's metadata.
    package static func control(_ record: Record) -> String {
        do {
            let key = record.key ?? []
            var keyReader = WireReader(key.span.bytes)
            _ = try keyReader.readInt16()
            let type = try keyReader.readInt16()
            let value = record.value ?? []
            var reader = WireReader(value.span.bytes)
            switch type {
            case 0, 1:
                _ = try reader.readInt16()
                let epoch = try reader.readInt32()
                return " endTxnMarker: \(type == 0 ? "ABORT" : "COMMIT") coordinatorEpoch: \(epoch)"
            case 2...6:
                let names = [
                    ("LeaderChange:", "LeaderChangeMessage"),
                    ("SnapshotHeader", "SnapshotHeaderRecord"),
                    ("SnapshotFooter", "SnapshotFooterRecord"),
                    ("KRaftVersion", "KRaftVersionRecord"), ("KRaftVoters", "VotersRecord"),
                ]
                let (title, name) = names[Int(type) - 2]
                guard let schema = schema(name) else { return " \(title)" }
                var peek = WireReader(value.span.bytes)
                let version = Int(try peek.readInt16())
                return
                    " \(title) \(try RecordDecoder.decode(schema, version, from: &reader))"
            default: return " controlType: UNKNOWN(\(type))"
            }
        } catch {
            return " control record that cannot be read: \(error)"
        }
    }
}

extension JSONValue {
    /// Returns the object with one member transformed. Values without that member are returned
    /// unchanged.
    func replacing(_ name: String, _ change: (JSONValue) -> JSONValue) -> JSONValue {
        guard var object, let member = object[name] else { return self }
        object[name] = change(member)
        return .object(object)
    }
}
