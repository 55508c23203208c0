/// The checks of long steps, and of the state that clients create.
extension ClusterSnapshot {
    /// The metrics that these checks read.
    static let capacityMetrics: Set<String> = [
        "martlet_stall_cpu_seconds", "martlet_items", "martlet_items_warning_level",
        "martlet_items_limit", "martlet_items_by_creator",
    ]

    func stalledThreads() -> [Finding] {
        reachableBrokers.flatMap { broker in
            broker.samples("martlet_stall_cpu_seconds").map { stall in
                Finding(
                    subject: "broker \(broker.id)",
                    cause: "thread \(stall.labels["thread"] ?? "?") spent "
                        + "\(Self.whole(stall.value * 1000)) ms of CPU time on "
                        + (stall.labels["request"] ?? "?")
                        + (stall.client.map { " from \($0)" } ?? "") + " in the last minute")
            }
        }
    }

    func manyItems() -> [Finding] {
        reachableBrokers.flatMap { broker in
            broker.samples("martlet_items").compactMap { Self.finding(about: $0, on: broker) }
        }
    }

    private static func finding(about items: MetricSample, on broker: Broker) -> Finding? {
        let kind = items.labels["kind"] ?? "?"
        func highest(_ name: String) -> MetricSample? {
            broker.samples(name).filter { $0.labels["kind"] == kind }.max { $0.value < $1.value }
        }
        guard let level = highest("martlet_items_warning_level"), items.value >= level.value else {
            return nil
        }
        let words = kind.split(separator: "-")
        let key = "martlet.\(words.joined(separator: ".")).max"
        let noun = kind == "acls" ? "ACLs" : words.joined(separator: " ")
        var cause = "it holds \(whole(items.value)) \(noun), and \(key) is "
        cause += highest("martlet_items_limit").map { "\(whole($0.value))" } ?? "not set"
        if let creator = highest("martlet_items_by_creator"), let client = creator.client {
            cause += "; the most (\(whole(creator.value))) were created by \(client)"
        }
        return Finding(subject: "broker \(broker.id)", cause: cause)
    }

    private static func whole(_ value: Double) -> Int64 { Int64(exactly: value.rounded()) ?? .max }
}

extension ClusterSnapshot.Broker {
    /// Returns the series of a metric that are above zero.
    fileprivate func samples(_ name: String) -> [MetricSample] {
        metrics?.conditions.filter { $0.name == name } ?? []
    }
}

extension MetricSample {
    /// The client that the labels name; `nil` if they name none.
    fileprivate var client: String? {
        guard let principal = labels["principal"], !principal.isEmpty else { return nil }
        return "client id '\(labels["client_id"] ?? "")' of \(principal)"
    }
}
