import Iceberg
import KafkaText
import MartletParquet

/// The table properties that this module implements, with their defaults.
///
/// Each is parsed when it is used, so an invalid one stops only the work that depends on it.
struct TableProperties {
    /// The property that fences orphans: a file that was created before the table reached this
    /// sequence number can no longer be committed.
    static let fenceName = "martlet.orphans.before-sequence-number"

    let values: [String: String]

    var targetFileSize: Int {
        get throws(DataError) { try size("write.target-file-size-bytes") ?? 512 << 20 }
    }

    var fence: Int64 { get throws(DataError) { try number(Self.fenceName) ?? 0 } }

    var allowsDeletion: Bool { get throws(DataError) { try flag("gc.enabled") ?? true } }

    /// How long, in milliseconds, an unreachable file is kept for the queries that still read it.
    var deleteDelay: Int64 {
        get throws(DataError) { try number("martlet.files.delete-delay-ms") ?? 3_600_000 }
    }

    /// Returns the codec of new data files or, if `forDeletes` is set, of new delete files.
    ///
    /// - Throws: `DataError` if the table requires a format, codec or encryption that is missing.
    func codec(forDeletes: Bool) throws(DataError) -> ParquetCodec {
        func name(_ prefix: String, _ suffix: String) -> String {
            forDeletes && values["write.delete.\(suffix)"] != nil
                ? "write.delete.\(suffix)" : prefix + suffix
        }
        let format = name("write.", "format.default")
        guard (values[format]?.lowercased() ?? "parquet") == "parquet" else {
            throw invalid(format, expected: "parquet")
        }
        guard values["encryption.key-id"] == nil else {
            throw DataError(
                "The table property encryption.key-id is set, but encrypted tables are not "
                    + "supported. Use a table without it.")
        }
        let property = name("write.", "parquet.compression-codec")
        let text = values[property]?.lowercased() ?? "zstd"
        guard let codec = ParquetCodec(rawValue: text == "uncompressed" ? "none" : text) else {
            throw invalid(property, expected: "zstd, snappy, gzip or uncompressed")
        }
        return codec
    }

    /// Returns an integer of at least `minimum`, or nil if the property is not set.
    func number(_ name: String, minimum: Int64 = 0) throws(DataError) -> Int64? {
        guard let text = values[name] else { return nil }
        guard let number = Int64(text), number >= minimum else {
            throw invalid(name, expected: "an integer of at least \(minimum)")
        }
        return number
    }

    /// Returns a positive count, or nil if the property is not set.
    func size(_ name: String) throws(DataError) -> Int? {
        try number(name, minimum: 1).map { Int($0) }
    }

    /// Returns a Boolean, or nil if the property is not set.
    func flag(_ name: String) throws(DataError) -> Bool? {
        guard let text = values[name] else { return nil }
        guard let flag = Bool(text.lowercased()) else {
            throw invalid(name, expected: "true or false")
        }
        return flag
    }

    /// Returns the error for a property whose value is not supported.
    func invalid(_ name: String, expected: String) -> DataError {
        DataError("The table property \(name) is '\(values[name] ?? "")'. Set it to \(expected).")
    }
}
