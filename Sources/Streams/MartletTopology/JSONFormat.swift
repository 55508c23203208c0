import Foundation
public import StreamsCore

extension Format where Value: Codable & SendableMetatype {
    /// JSON, by `Codable`. It is the slowest format, so prefer a compact one for state stores.
    ///
    /// Equal values have equal bytes in every process: fields and the members of sets and
    /// dictionaries are sorted, and -0.0 is written as 0. Any order is accepted when reading.
    public static func json(_: Value.Type = Value.self) -> Format {
        Format(
            encodingVersion: 1,
            write: { value, bytes in
                let encoder = JSONEncoder()
                encoder.outputFormatting = .sortedKeys
                bytes.append(contentsOf: try encoder.encode(CanonicalValue(value)))
            },
            read: { bytes in
                let data = bytes.withUnsafeBufferPointer { Data($0) }
                return try JSONDecoder().decode(Value.self, from: data)
            })
    }
}
