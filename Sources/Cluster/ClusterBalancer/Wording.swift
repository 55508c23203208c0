/// The phrases from which the balancer's explanations are built.
enum Wording {
    /// The number of brokers that a list names.
    private static let maxNamed = 10

    /// Returns `1 move` or `2 moves`.
    static func count(_ number: Int, _ noun: String) -> String {
        "\(number) \(noun)\(number == 1 ? "" : "s")"
    }

    /// Returns `broker 1`, or `brokers 1, 2`, shortened if there are many.
    static func brokers(_ ids: [Int32]) -> String {
        let named = ids.prefix(maxNamed).map(String.init).joined(separator: ", ")
        let rest = ids.count > maxNamed ? " and \(ids.count - maxNamed) more" : ""
        return (ids.count == 1 ? "broker " : "brokers ") + named + rest
    }

    /// Returns a duration, rounded up to seconds, minutes or hours.
    static func duration(ms: Int64) -> String {
        let seconds = (max(1, ms) + 999) / 1000
        if seconds < 120 { return "\(seconds) s" }
        return seconds < 7200 ? "\((seconds + 59) / 60) min" : "\((seconds + 3599) / 3600) h"
    }
}
