import KafkaConnection
import KafkaProtocol
import KafkaText
import KafkaWire

/// Finds the unreachable brokers and missing topics that a share consumer keeps retrying. They are
/// warnings and not errors, because a worker may start before its cluster or its topic exists.
struct ShareProblems {
    private typealias Tag = ShareConsumerCore.Tag

    private static let checkInterval = Duration.seconds(1)
    /// The number of consecutive checks that must find a problem before it is reported.
    private static let checksBeforeReport = 4
    /// The number of checks after which a lasting problem is reported again.
    private static let checksBetweenReports = 30
    /// How overdue a response must be to count, and how long a failed connection counts after its
    /// backoff. A broker that the consumer no longer tries to reach is not a problem.
    private static let tolerance = Duration.seconds(2)

    /// The consecutive checks that found a problem, by subject, such as "topic jobs".
    private var checks: [String: Int] = [:]
    /// When `check` is due; `nil` before the first one.
    private(set) var nextCheck: ClientInstant?

    /// Returns the reports that are due.
    ///
    /// - Parameter maxWait: how long a healthy broker may delay a response.
    mutating func check(
        _ network: Network<ShareConsumerCore.Tag>, maxWait: Duration, _ now: ClientInstant
    ) -> [ShareConsumerCore.Output] {
        if let nextCheck, now < nextCheck { return [] }
        nextCheck = now + Self.checkInterval
        let found = Self.brokers(network, maxWait, now).merging(Self.topics(network)) { $1 }
        var reports: [ShareConsumerCore.Output] = []
        for (subject, count) in checks.sorted(by: { $0.key < $1.key }) where found[subject] == nil {
            checks[subject] = nil
            if count >= Self.checksBeforeReport { reports.append(.waitEnded(subject: subject)) }
        }
        for (subject, reason) in found.sorted(by: { $0.key < $1.key }) {
            let count = checks[subject, default: 0] + 1
            checks[subject] = count
            if count % Self.checksBetweenReports == Self.checksBeforeReport {
                reports.append(.waiting(subject: subject, reason: reason))
            }
        }
        return reports
    }

    private static func brokers(
        _ network: Network<Tag>, _ maxWait: Duration, _ now: ClientInstant
    ) -> [String: String] {
        var found: [String: String] = [:]
        for (key, node) in network.nodes.sorted(by: { $0.key < $1.key }) {
            guard let reason = problem(of: node, maxWait, now) else { continue }
            var source = "advertised.listeners"
            if case .bootstrap = key {
                guard network.metadata.brokers.isEmpty else { continue }
                source = "bootstrap.servers"
            }
            found["broker \(node.address)"] =
                "\(reason). Check that the broker is running, and that this address from "
                + "\(source) is reachable"
        }
        return found
    }

    private static func problem(
        of node: NetworkNode<Tag>, _ maxWait: Duration, _ now: ClientInstant
    ) -> String? {
        guard node.isReady else {
            let hasFailed = node.retryAt.map { now < $0 + tolerance } ?? false
            guard hasFailed || node.connection != nil else { return nil }
            return node.lastProblem ?? "no response to the connection attempt"
        }
        guard let oldest = node.inFlight.first,
            now - ClientInstant(nanoseconds: oldest.sent) > maxWait + tolerance
        else { return nil }
        return "no response to a \(oldest.apiKey.name) request"
    }

    private static func topics(_ network: Network<Tag>) -> [String: String] {
        var found: [String: String] = [:]
        for name in network.refresh.topics
        where network.metadata.topics[name]?.error == .unknownTopicOrPartition {
            found["topic \(name)"] = "it does not exist. Create it, or correct the subscription"
        }
        return found
    }
}
