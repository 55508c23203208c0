import KafkaConfig

/// JSON coding of schemaless data, for REST API bodies and stored offsets.
public enum PlainJSON {
    private static let converter: any Converter = {
        let name = "org.apache.kafka.connect.json.JsonConverter"
        do throws(ConfigError) {
            let plain = ["schemas.enable": "false", "converter.type": "value"]
            if let converter = try ConnectPlugins.converters[name]?.make(plain) { return converter }
        } catch { preconditionFailure("cannot create the built-in JSON converter: \(error)") }
        preconditionFailure("the built-in converter \(name) is not registered")
    }()

    /// Encodes a value as compact JSON. Returns `null` if the value cannot be encoded without a
    /// schema.
    public static func bytes(_ value: ConnectValue) -> [UInt8] {
        var converter = converter
        let bytes: [UInt8]?
        do throws(DataError) {
            bytes = try converter.fromConnect(topic: "", SchemaAndValue(nil, value))
        } catch { bytes = nil }
        return bytes ?? Array("null".utf8)
    }

    /// Parses JSON. Returns nil if it is malformed.
    public static func value(_ bytes: [UInt8]) -> ConnectValue? {
        do throws(DataError) { return try parse(bytes) } catch { return nil }
    }

    /// Parses JSON. Empty input yields null. Integers become int64, or decimals if they overflow;
    /// other numbers become float64.
    ///
    /// - Throws: `DataError` with the position of the syntax error.
    public static func parse(_ bytes: [UInt8]) throws(DataError) -> ConnectValue {
        var converter = converter
        return try converter.toConnect(topic: "", bytes).value
    }
}
