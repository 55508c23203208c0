import KafkaText
import MartletConnect

/// Chooses the directory of each record (`partitioner.class`).
struct DirectoryPartitioner {
    enum Kind: String, CaseIterable {
        case partition = "DefaultPartitioner"
        case field = "FieldPartitioner"
        case time = "TimeBasedPartitioner"
        case day = "DailyPartitioner"
        case hour = "HourlyPartitioner"

        init?(name: String) {
            guard let kind = Self(rawValue: String(name.split(separator: ".").last ?? "")) else {
                return nil
            }
            self = kind
        }
    }

    private enum Rule {
        case partition
        case fields([String])
        /// Time-based directories: the time span of each in milliseconds, and the date pattern of
        /// its path.
        case time(Int64, DatePattern)
    }

    private let rule: Rule
    private let delimiter: String
    /// `s3.schema.partition.affix.type` in uppercase.
    private let schemaAffix: String
    private(set) var offsets: TimeZoneOffsets
    /// Whether the directories are time-based.
    let isByTime: Bool

    /// - Throws: `SettingError` for the first key with an invalid value.
    init(_ settings: S3Settings) throws(SettingError) {
        delimiter = settings.directoryDelimiter
        schemaAffix = settings.schemaAffix.uppercased()
        guard let kind = Kind(name: settings.partitioner) else {
            throw SettingError(
                "partitioner.class", settings.partitioner,
                "expected one of \(Kind.allCases.map(\.rawValue).joined(separator: ", "))")
        }
        let zone = settings.timeZone.flatMap { $0.isEmpty ? nil : $0 } ?? "UTC"
        guard let offsets = TimeZoneOffsets(zone) else {
            throw SettingError(
                "timezone", zone, "expected a time zone such as Europe/Paris, UTC or +01:00")
        }
        self.offsets = offsets
        isByTime = kind != .partition && kind != .field
        rule = try Self.rule(kind, settings)
    }

    private static func rule(_ kind: Kind, _ settings: S3Settings) throws(SettingError) -> Rule {
        let delimiter = settings.directoryDelimiter
        var pattern = ["'year'=YYYY", "'month'=MM", "'day'=dd"].joined(separator: delimiter)
        var duration: Int64 = 86_400_000
        switch kind {
        case .partition: return .partition
        case .field:
            let fields = (settings.partitionFields ?? []).filter { !$0.isEmpty }
            guard !fields.isEmpty else {
                throw SettingError(
                    "partition.field.name", "", "FieldPartitioner requires at least one field name")
            }
            return .fields(fields)
        case .day: break
        case .hour:
            pattern += "\(delimiter)'hour'=HH"
            duration = 3_600_000
        case .time:
            pattern = settings.pathFormat ?? ""
            duration = settings.partitionDuration
            guard duration > 0 else {
                throw SettingError(
                    "partition.duration.ms", String(duration),
                    "TimeBasedPartitioner requires a positive duration in milliseconds, such as "
                        + "3600000"
                )
            }
            while !delimiter.isEmpty, pattern.hasSuffix(delimiter) {
                pattern.removeLast(delimiter.count)
            }
            guard !pattern.isEmpty else {
                throw SettingError(
                    "path.format", pattern,
                    "TimeBasedPartitioner requires a path format, such as "
                        + "'year'=YYYY/'month'=MM/'day'=dd"
                )
            }
        }
        do throws(DataError) {
            let path = try DatePattern(pattern, .joda)
            let language = (settings.locale ?? "en").prefix(2).lowercased()
            let hasNames = path.fields.contains { ["MMM", "E", "a"].contains(where: $0.hasPrefix) }
            guard !hasNames || language == "en" || language.isEmpty else {
                throw DataError(
                    "month and weekday names are available only in English; set locale=en or use "
                        + "numbers"
                )
            }
            return .time(duration, path)
        } catch { throw SettingError("path.format", pattern, error.description) }
    }

    /// Returns a record's directory, relative to that of its topic.
    ///
    /// - Parameter time: the record's timestamp.
    /// - Throws: `DataError` if the value lacks the partitioning field.
    mutating func directory(_ record: SinkRecord, time: Int64) throws(DataError) -> String {
        let path = try path(record, time: time)
        guard schemaAffix != "NONE" else { return path }
        let affix = "schema_name=\(record.value.schema?.name ?? "null")"
        return schemaAffix == "PREFIX" ? affix + delimiter + path : path + delimiter + affix
    }

    private mutating func path(_ record: SinkRecord, time: Int64) throws(DataError) -> String {
        switch rule {
        case .partition: return "partition=\(record.originalPartition)"
        case .fields(let fields):
            var names: [String] = []
            for field in fields {
                let value = try record.record.field(field)
                guard
                    let text = value.string ?? value.integer.map({ String($0) })
                        ?? value.boolean.map({ String($0) }) ?? (value.isNull ? "null" : nil)
                else {
                    throw DataError(
                        "cannot partition by the field \(field) because its value is not a string, "
                            + "number or boolean"
                    )
                }
                names.append("\(field)=\(text)")
            }
            return names.joined(separator: delimiter)
        case .time(let duration, let path):
            return path.string(offsets.local(milliseconds: time).roundedDown(to: duration))
        }
    }
}
