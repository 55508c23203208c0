import ChangeCapture
import ConnectCore
import KafkaConfig
import KafkaText

/// The settings that decide how PostgreSQL's types appear in records.
struct TypeOptions: Sendable {
    /// `interval.handling.mode`
    enum Intervals: String, CaseIterable, Sendable { case numeric, string }
    /// `hstore.handling.mode`
    enum HStores: String, CaseIterable, Sendable { case json, map }

    var modes = HandlingModes()
    var intervals = Intervals.numeric
    var hstores = HStores.json
    /// Whether types without a representation of their own are sent as the bytes of their text.
    var includesUnknown = false
    /// Whether a multidimensional array is an error, instead of an array of nulls.
    var rejectsNestedArrays = false
    /// The stand-in for a TOASTed value that is not in the WAL.
    var placeholder = Array(Self.defaultPlaceholder.utf8)

    private static let defaultPlaceholder = "__debezium_unavailable_value"

    private static let intervalHandlingModeKey = TypedKey(
        "interval.handling.mode", .choice(Intervals.self), default: .numeric,
        "The representation of INTERVAL values in change events.")
    private static let hstoreHandlingModeKey = TypedKey(
        "hstore.handling.mode", .choice(HStores.self), default: .json,
        "The representation of HSTORE values in change events.")
    private static let includeUnknownDatatypesKey = TypedKey(
        "include.unknown.datatypes", .boolean, default: false,
        "Whether columns of unknown types are sent as the bytes of their text, or omitted.")
    private static let placeholderKey = TypedKey(
        "unavailable.value.placeholder", .string, default: defaultPlaceholder,
        "The placeholder for a TOASTed value that an update did not change. After hex:, it is "
            + "given in hexadecimal digits.")

    static let keys: [PluginKey] = [
        intervalHandlingModeKey.untyped, hstoreHandlingModeKey.untyped,
        includeUnknownDatatypesKey.untyped, placeholderKey.untyped,
    ]
}

extension TypeOptions {
    /// Reads `keys`, and records an error for an invalid placeholder.
    init(_ values: inout PluginConfig, _ modes: HandlingModes) {
        let text = values[Self.placeholderKey]
        let bytes = text.hasPrefix("hex:") ? Hex.decode(text.utf8.dropFirst(4)) : Array(text.utf8)
        if bytes == nil {
            values.reject(
                Self.placeholderKey, "expected pairs of hexadecimal digits, got '\(text)'")
        }
        self.init(
            modes: modes, intervals: values[Self.intervalHandlingModeKey],
            hstores: values[Self.hstoreHandlingModeKey],
            includesUnknown: values[Self.includeUnknownDatatypesKey], placeholder: bytes ?? [])
    }
}
