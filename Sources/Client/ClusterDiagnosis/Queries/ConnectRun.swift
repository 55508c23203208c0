import KafkaText
import MartletHTTPClient

/// The status of a connector, or of one of its tasks.
package struct ConnectRun: Equatable {
    /// The URL of the worker that returned it, or empty if it is from a status topic.
    var url: String
    package var connector: String
    /// The task's number; `nil` for the connector itself.
    var task: Int?
    /// The state as in the REST API, such as `FAILED`.
    package var state: String
    /// The `host:port` of the worker that runs it.
    var worker: String?
    /// The first line of its error.
    package var error: String?

    /// Whether it copies no records until an operator acts.
    package var isIdle: Bool { ["FAILED", "PAUSED", "STOPPED"].contains(state) }
    /// Whether no worker runs it.
    var isUnassigned: Bool { state == "UNASSIGNED" }
    /// Whether its worker reports that it runs without making progress.
    package var isStalled: Bool {
        state == "RUNNING" && error?.hasPrefix("The task is stalled") == true
    }
    /// Whether it runs with an error, and is not stalled.
    package var isRetrying: Bool { state == "RUNNING" && error != nil && !isStalled }
}

extension ConnectRun {
    /// The number of characters of an error that is kept.
    static let maxErrorLength = 300

    /// Parses the response to `GET /connectors?expand=status`.
    package static func all(in response: JSONValue, at url: String) throws(HTTPFailure) -> [Self] {
        guard let connectors = response.object else {
            throw HTTPFailure(.invalidResponse, "the response is not that of a Connect worker")
        }
        return connectors.members.sorted { $0.name < $1.name }.flatMap { connector -> [Self] in
            let status = connector.value["status"]
            let parts = [status?["connector"] ?? .null] + (status?["tasks"]?.array ?? [])
            return parts.map { Self($0, of: connector.name, task: $0["id"]?.integer, at: url) }
        }
    }

    /// Parses one status, from the REST API or the status topic.
    init(_ status: JSONValue, of connector: String, task: Int?, at url: String) {
        let line = status["trace"]?.string?.prefix { !$0.isNewline }.prefix(Self.maxErrorLength)
        self.init(
            url: url, connector: connector, task: task,
            state: status["state"]?.string ?? "UNASSIGNED", worker: status["worker_id"]?.string,
            error: line.map { String($0) })
    }
}
