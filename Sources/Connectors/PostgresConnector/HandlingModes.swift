/// The configured representation of each type that has several.
struct HandlingModes: Sendable {
    enum Decimals: String, CaseIterable, Codable, Sendable { case precise, double, string }
    enum Times: String, CaseIterable, Codable, Sendable {
        case adaptive
        case adaptiveTime = "adaptive_time_microseconds"
        case connect
    }
    enum Binary: String, CaseIterable, Codable, Sendable {
        case bytes, base64, hex
        case base64URLSafe = "base64-url-safe"
    }
    enum Intervals: String, CaseIterable, Codable, Sendable { case numeric, string }
    enum HStores: String, CaseIterable, Codable, Sendable { case json, map }

    var decimals = Decimals.precise
    var times = Times.adaptive
    var binary = Binary.bytes
    var intervals = Intervals.numeric
    var hstores = HStores.json
}
