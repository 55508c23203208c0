import KafkaConfig

/// A flow, reduced to what decides whether its output returns to its input: its clusters, and the
/// names under which it copies topics.
package struct MirrorRoute: Sendable {
    /// A cluster as a config describes it.
    package struct Cluster: Sendable {
        fileprivate let alias: String
        private let servers: Set<String>
        private let credentials: String?

        /// - Parameter client: the properties of a client of the cluster.
        package init(alias: String, client: [String: String]) {
            self.alias = alias
            servers = Set((client["bootstrap.servers"] ?? "").lowercased().commaSeparated)
            credentials = client["sasl.jaas.config"]
        }

        /// A shared address is not enough: hosted services select a cluster by the credentials.
        fileprivate func isSame(as other: Cluster) -> Bool {
            !servers.isDisjoint(with: other.servers)
                && (alias == other.alias || credentials == other.credentials)
        }
    }

    private let source: Cluster
    private let target: Cluster
    private let copy: @Sendable (String) -> String?

    /// - Parameter copy: returns a topic's name in the target, or nil if the flow does not copy it.
    package init(
        from source: Cluster, to target: Cluster, copy: @escaping @Sendable (String) -> String?
    ) {
        self.source = source
        self.target = target
        self.copy = copy
    }

    private var name: String { "\(source.alias)->\(target.alias)" }

    /// Returns the topics in which the flow would read its own output, each with the names of the
    /// other flows that carry it back. Those are empty if the flow writes to its own source.
    ///
    /// - Parameters:
    ///   - topics: the topics of the source cluster.
    ///   - others: the known flows, which may include this one.
    ///   - writesToSource: whether the clusters themselves have shown that they are the same.
    package func circles(
        among topics: [String], others: [MirrorRoute], writesToSource: Bool
    ) -> [String: [String]] {
        let others = others.filter { !$0.source.isSame(as: $0.target) }
        var circles: [String: [String]] = [:]
        for topic in topics {
            guard let output = copy(topic) else { continue }
            let returns = writesToSource ? [(output, [])] : returns(of: output, through: others)
            for (topic, path) in returns where circles[topic] == nil && copy(topic) != nil {
                circles[topic] = path
            }
        }
        return circles
    }

    /// Returns the names under which a topic of the target arrives in the source. Each flow is
    /// followed once for each name, and once in a path, which ends the search in foreign circles.
    private func returns(
        of output: String, through others: [MirrorRoute]
    ) -> [(topic: String, path: [String])] {
        var found: [(topic: String, path: [String])] = []
        var followed = [Set<String>](repeating: [], count: others.count)
        var pending = [(cluster: target, topic: output, path: [Int]())]
        while let (cluster, topic, path) = pending.popLast() {
            for (index, other) in others.enumerated()
            where other.source.isSame(as: cluster) && !path.contains(index) {
                guard followed[index].insert(topic).inserted, let next = other.copy(topic) else {
                    continue
                }
                if other.target.isSame(as: source) {
                    found.append((next, (path + [index]).map { others[$0].name }))
                } else {
                    pending.append((other.target, next, path + [index]))
                }
            }
        }
        return found
    }
}

extension ReplicationPolicy {
    /// Returns the topic that `topic` is a returned copy of, judging by its name: `orders` for
    /// `x.east.orders` in `east`. An unknown flow with other aliases has then copied it back.
    package func origin(ofReturned topic: String) -> String? {
        guard kind == .prefix, !separator.isEmpty else { return nil }
        return topic.firstRange(of: separator + source + separator)
            .map { String(topic[$0.upperBound...]) }
    }
}
