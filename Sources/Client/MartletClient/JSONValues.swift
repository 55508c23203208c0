public import ClientCore
public import Foundation

extension ProducerRecord {
    /// Creates a record whose value is `value` encoded as JSON.
    ///
    /// - Throws: any error of the encoder.
    public init(
        topic: String, key: String? = nil, json value: some Encodable,
        encoder: JSONEncoder = JSONEncoder()
    ) throws {
        self.init(
            topic: topic, key: key.map { Array($0.utf8) }, value: Array(try encoder.encode(value)))
    }
}

extension ConsumerRecord {
    /// Decodes the value as JSON. Returns `nil` for a tombstone.
    ///
    /// - Throws: any error of the decoder.
    public func json<Value: Decodable>(
        as type: Value.Type = Value.self, decoder: JSONDecoder = JSONDecoder()
    ) throws -> Value? {
        try value.map { try decoder.decode(type, from: Data($0)) }
    }
}

extension ShareDelivery {
    /// Decodes the record's value as JSON. Returns `nil` for a tombstone.
    ///
    /// - Throws: any error of the decoder.
    public func json<Value: Decodable>(
        as type: Value.Type = Value.self, decoder: JSONDecoder = JSONDecoder()
    ) throws -> Value? {
        try record.json(as: type, decoder: decoder)
    }
}
