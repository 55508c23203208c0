public import ClientCore
import KafkaText

/// Encodes the responses to produce requests.
public enum ProduceReply {
    /// Returns the v2 body: each record's partition and offset or its error, in request order.
    public static func offsets(
        _ results: [Result<RecordMetadata, ClientError>], keySchema: Int32? = nil,
        valueSchema: Int32? = nil
    ) -> [UInt8] {
        var bytes = Array("{\"offsets\":[".utf8)
        bytes.reserveCapacity(20 + results.count * 60)
        for (index, result) in results.enumerated() {
            if index > 0 { bytes.append(UInt8(ascii: ",")) }
            switch result {
            case .success(let metadata):
                bytes += "{\"partition\":".utf8
                bytes.append(number: Int64(metadata.partition))
                bytes += ",\"offset\":".utf8
                bytes.append(number: metadata.offset?.rawValue ?? -1)
                bytes += ",\"error_code\":null,\"error\":null}".utf8
            case .failure(let error):
                let error = RESTError(error)
                bytes += "{\"partition\":null,\"offset\":null,\"error_code\":".utf8
                bytes.append(number: Int64(error.code))
                bytes += ",\"error\":".utf8
                bytes.append(quoted: error.message)
                bytes.append(UInt8(ascii: "}"))
            }
        }
        let ids = [keySchema, valueSchema].map { $0.map { "\($0)" } ?? "null" }
        bytes += "],\"key_schema_id\":\(ids[0]),\"value_schema_id\":\(ids[1])}".utf8
        return bytes
    }

    /// Appends the v3 response to one record.
    ///
    /// - Parameter id: the ID of a batch entry, which is written instead of `error_code`.
    public static func append(
        _ document: RecordDocument, at metadata: RecordMetadata, cluster: String, id: String? = nil,
        to bytes: inout [UInt8]
    ) {
        if let id {
            bytes += "{\"id\":".utf8
            bytes.append(quoted: id)
        } else {
            bytes += "{\"error_code\":200".utf8
        }
        bytes += ",\"cluster_id\":".utf8
        bytes.append(quoted: cluster)
        bytes += ",\"topic_name\":".utf8
        bytes.append(quoted: metadata.topic)
        bytes += ",\"partition_id\":".utf8
        bytes.append(number: Int64(metadata.partition))
        if let offset = metadata.offset {
            bytes += ",\"offset\":".utf8
            bytes.append(number: offset.rawValue)
        }
        bytes += ",\"timestamp\":\"".utf8
        ISOInstant(milliseconds: metadata.timestamp).append(to: &bytes)
        bytes.append(UInt8(ascii: "\""))
        append("key", document.keyFormat, document.keySchema, document.record.key, to: &bytes)
        append(
            "value", document.valueFormat, document.valueSchema, document.record.value, to: &bytes)
        bytes.append(UInt8(ascii: "}"))
    }

    private static func append(
        _ part: String, _ format: DataFormat?, _ schema: SchemaChoice?, _ data: [UInt8]?,
        to bytes: inout [UInt8]
    ) {
        guard let format else { return }
        bytes += ",\"\(part)\":{\"type\":\"\(format.rawValue)\"".utf8
        if let subject = schema?.subject, let id = schema?.id {
            bytes += ",\"subject\":".utf8
            bytes.append(quoted: subject)
            bytes += ",\"schema_id\":\(id)".utf8
        }
        bytes += ",\"size\":".utf8
        bytes.append(number: Int64(data?.count ?? 0))
        bytes.append(UInt8(ascii: "}"))
    }

    /// Appends the v3 response to a record that was not written.
    public static func append(
        _ error: RESTError, id: String? = nil, to bytes: inout [UInt8]
    ) {
        bytes.append(UInt8(ascii: "{"))
        if let id {
            bytes += "\"id\":".utf8
            bytes.append(quoted: id)
            bytes.append(UInt8(ascii: ","))
        }
        bytes += "\"error_code\":".utf8
        bytes.append(number: Int64(error.code))
        bytes += ",\"message\":".utf8
        bytes.append(quoted: error.message)
        bytes.append(UInt8(ascii: "}"))
    }
}

extension [UInt8] {
    /// Appends the digits of a number.
    mutating func append(number: Int64) {
        guard number >= 0, number < 10 else {
            self += String(number).utf8
            return
        }
        append(UInt8(ascii: "0") + UInt8(number))
    }
}
