import ConnectCore
import KafkaText

/// The signal types of the connector's own watermarks around a chunk.
package enum WatermarkType {
    package static let open = "snapshot-window-open"
    package static let close = "snapshot-window-close"
}

/// The command in a row of the signal table.
enum Signal: Equatable {
    struct Condition: Equatable {
        /// A regular expression for the tables to which the SQL filter applies.
        let tables: NamePattern
        let filter: String
    }

    /// Starts a snapshot of the tables with these names or patterns.
    case execute([NamePattern], [Condition], surrogateKey: String?)
    /// The same, with streaming suspended while the tables are read.
    case block([NamePattern], [Condition])
    /// Stops the snapshot of these tables, or of all if the list is empty.
    case stop([NamePattern])
    case pause
    case resume
    case log(String)
    /// The connector's own watermarks around a chunk.
    case opens
    case closes

    /// Parses the `type` and `data` columns of a signal row. Throws `DataError` if they are
    /// invalid.
    init(type: String, data: String?) throws(DataError) {
        switch type {
        case WatermarkType.open: self = .opens
        case WatermarkType.close: self = .closes
        case "pause-snapshot": self = .pause
        case "resume-snapshot": self = .resume
        case "execute-snapshot":
            let data = try Self.object(data)
            let isBlocking = data["type"]?.string?.lowercased() == "blocking"
            if !isBlocking { try Self.checkType(data) }
            guard let tables = try Self.tables(data), !tables.isEmpty else {
                throw DataError(
                    #"the signal data must name tables: {"data-collections": ["public.orders"]}"#)
            }
            let surrogateKey = data["surrogate-key"]?.string.flatMap { $0.isEmpty ? nil : $0 }
            let conditions = try Self.conditions(data)
            self =
                isBlocking
                ? .block(tables, conditions)
                : .execute(tables, conditions, surrogateKey: surrogateKey)
        case "stop-snapshot":
            let data = try Self.object(data)
            try Self.checkType(data)
            self = .stop(try Self.tables(data) ?? [])
        case "log":
            guard let message = try Self.object(data)["message"]?.string, !message.isEmpty else {
                throw DataError(#"the signal data must be {"message": "…"}"#)
            }
            self = .log(message)
        default:
            throw DataError(
                "unknown signal type '\(type)'; expected execute-snapshot, stop-snapshot, "
                    + "pause-snapshot, resume-snapshot or log"
            )
        }
    }

    private static func object(_ text: String?) throws(DataError) -> ConnectMap {
        guard let text, !text.isEmpty else { return ConnectMap() }
        let value: ConnectValue
        do throws(DataError) { value = try PlainJSON.parse(Array(text.utf8)) } catch {
            throw DataError("the signal data is not valid JSON: \(error)")
        }
        guard let map = value.map else {
            throw DataError("the signal data is not a JSON object: \(text)")
        }
        return map
    }

    private static func checkType(_ data: ConnectMap) throws(DataError) {
        guard let type = data["type"]?.string, type.lowercased() != "incremental" else { return }
        throw DataError(
            "the snapshot type '\(type)' is not supported by this signal; use incremental")
    }

    private static func tables(_ data: ConnectMap) throws(DataError) -> [NamePattern]? {
        guard let list = data["data-collections"] else { return nil }
        guard let names = list.array, names.allSatisfy({ $0.string != nil }) else {
            throw DataError("data-collections must be an array of strings")
        }
        var patterns: [NamePattern] = []
        for text in names.compactMap(\.string) { patterns.append(try NamePattern(text)) }
        return patterns
    }

    private static func conditions(_ data: ConnectMap) throws(DataError) -> [Condition] {
        var conditions: [Condition] = []
        for entry in data["additional-conditions"]?.array ?? [] {
            guard let tables = entry.map?["data-collection"]?.string,
                let filter = entry.map?["filter"]?.string
            else {
                throw DataError(
                    "additional-conditions must be an array of objects such as "
                        + #"{"data-collection": "public.orders", "filter": "id > 5"}"#)
            }
            conditions.append(Condition(tables: try NamePattern(tables), filter: filter))
        }
        return conditions
    }
}
