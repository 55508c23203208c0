import KafkaProtocol

@testable import BrokerCore

/// The table of docs/reference/api-support.md, made from the schemas and from the APIs that a node
/// declares.
enum APITables {
    /// All tables, keyed by their name in the page.
    static var all: [String: String] {
        var text = "| key | API | versions | brokers | controllers |\n|---|---|---|---|---|\n"
        for key in APIKey.allCases.sorted(by: { $0.rawValue < $1.rawValue }) {
            let versions = key.validVersions
            let cells = [
                "\(key.rawValue)", key.name,
                versions.count == 1
                    ? "\(versions.lowerBound)" : "\(versions.lowerBound)-\(versions.upperBound)",
                cell(key, .broker, API.served(on: .broker).map(\.key)),
                cell(key, .controller, API.served(on: .controller).map(\.key)),
            ]
            text += "| " + cells.joined(separator: " | ") + " |\n"
        }
        return ["apis": text]
    }

    /// Returns `yes` if the API is served, `no` if only Apache Kafka serves it on this listener,
    /// and otherwise an empty string.
    private static func cell(
        _ key: APIKey, _ listener: APIListeners, _ served: [APIKey]
    ) -> String {
        if served.contains(key) { return "yes" }
        return key.listeners.contains(listener) ? "no" : ""
    }
}
