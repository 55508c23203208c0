import BrokerMetrics
import KafkaConfig
import KafkaWire
import LogStorage

/// The limits on the state that clients create on a node, and the clients that create it.
///
/// The owner of each kind of item counts it, except for producer ids, which are spread over all
/// logs. Any thread may call the ledger, also while it holds another lock.
package final class ItemLedger: @unchecked Sendable {
    // Sendable: `accounts` and `producers` are accessed only with `lock` held.
    private struct Account {
        var limit: Int?
        var rejections = 0
        var creators = TopCreators()
    }

    /// The number of clients that the metrics name for each kind.
    private static let reportedCreators = 5

    private let lock: any PartitionLock
    private let report: @Sendable (NodeEvent) -> Void
    private var accounts: [ItemKind: Account] = [:]
    private var producers = 0

    package init(lock: any PartitionLock, report: @escaping @Sendable (NodeEvent) -> Void) {
        self.lock = lock
        self.report = report
    }

    /// Applies the limits in the node's configs.
    package func configure(_ configs: some ConfigValues) {
        for kind in ItemKind.allCases {
            let limit = configs.numberIfSet(kind.limitKey).map { Int($0) }
            lock.locked { accounts[kind, default: Account()].limit = limit }
        }
    }

    // MARK: Producer ids

    /// The producer states in all logs. A producer counts once for each of its partitions.
    package var producerIDs: Int { lock.locked { producers } }

    /// Includes a log's producers in `producerIDs` for as long as the log exists.
    package func countProducers(of log: PartitionLog) {
        log.producerTally = ProducerTally { [self] change in lock.locked { producers += change } }
    }

    // MARK: Creation

    /// Checks whether a client may create items. Returns `nil` if it may. Otherwise logs the limit,
    /// and returns the error message for the client.
    ///
    /// - Parameters:
    ///   - added: the number of items to create.
    ///   - count: returns the number of existing items, or `nil` if the request creates none. It is
    ///     called only if there is a limit, and without the ledger's lock.
    package func rejection(
        of kind: ItemKind, adding added: Int = 1, by client: @autoclosure () -> ClientName,
        count: () -> Int?
    ) -> String? {
        guard let limit = lock.locked({ accounts[kind]?.limit }), let count = count(),
            count + added > limit
        else { return nil }
        lock.locked { accounts[kind]?.rejections += 1 }
        let key = kind.limitKey.name
        let effect =
            kind == .clientIDs
            ? "\(client()) shares its quota with the other new client ids"
            : "rejected a new \(kind.noun) from \(client())"
        report(.limit(.reached(key: key, value: limit, effect: effect)))
        return "Cannot create another \(kind.noun), because that would exceed \(key)=\(limit). "
            + "Delete unused ones, or raise the limit."
    }

    /// Records that a client has created items.
    package func created(_ count: Int, _ kind: ItemKind, by client: ClientName, now: ClockReading) {
        lock.locked {
            accounts[kind, default: Account()].creators.add(count, by: client, now: now.monotonicMs)
        }
    }

    // MARK: Metrics

    /// Returns the metrics of all kinds of items.
    ///
    /// - Parameters:
    ///   - memoryBytes: the memory that the node may use.
    ///   - count: returns the number of items of a kind.
    package func families(
        memoryBytes: Int, now: ClockReading, count: (ItemKind) -> Int
    ) -> [MetricFamily] {
        let accounts = lock.locked { self.accounts }
        let all = ItemKind.allCases
        func family(
            _ name: String, _ type: MetricKind, _ help: String, _ value: (ItemKind) -> Int?
        ) -> MetricFamily {
            let rows = all.compactMap { kind in value(kind).map { (kind: kind, value: $0) } }
            var labels = LabelTable()
            for row in rows { labels.add([("kind", row.kind.rawValue)]) }
            return MetricFamily(MetricName(name), type, help, labels, rows.map(\.value))
        }
        return [
            .gauge(
                "server", "ReplicaManager", "ProducerIdCount",
                "Number of producer ids, summed over this broker's replicas.", producerIDs),
            family("martlet_items", .gauge, "Number of items that clients have created.", count),
            family("martlet_items_limit", .gauge, "The configured limit on martlet_items.") {
                accounts[$0]?.limit
            },
            family("martlet_items_warning_level", .gauge, "The count from which doctor warns.") {
                $0.warningLevel(limit: accounts[$0]?.limit, memoryBytes: memoryBytes)
            },
            family("martlet_items_rejected_total", .counter, "Creations that a limit prevented.") {
                accounts[$0]?.rejections ?? 0
            },
            Self.creatorFamily(accounts, now: now.monotonicMs),
        ]
    }

    private static func creatorFamily(_ accounts: [ItemKind: Account], now: Int64) -> MetricFamily {
        var labels = LabelTable()
        var counts: [Int] = []
        for kind in ItemKind.allCases {
            var creators = accounts[kind]?.creators ?? TopCreators()
            for (client, count) in creators.top(reportedCreators, now: now) {
                labels.add([
                    ("kind", kind.rawValue), ("principal", client.principal),
                    ("client_id", client.clientID),
                ])
                counts.append(count)
            }
        }
        return MetricFamily(
            MetricName("martlet_items_by_creator"), .gauge,
            "Items created by each of the five most active clients, halved every day.", labels,
            counts)
    }
}

extension ItemKind {
    /// The config that limits the items of this kind.
    fileprivate var limitKey: ConfigKey<Int64?> {
        switch self {
        case .producerIDs: .martletProducerIDsMax
        case .transactionalIDs: .martletTransactionalIDsMax
        case .groups: .martletGroupsMax
        case .acls: .martletAclsMax
        case .clientIDs: .martletClientIDsMax
        }
    }
}
