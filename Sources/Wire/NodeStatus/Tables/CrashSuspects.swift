import KafkaWire

/// Finds the tables that crash the writer process or exhaust its memory, and suspends them, so
/// that the other tables advance. Times are monotonic, in ms.
package struct CrashSuspects: Sendable {
    private struct Suspect {
        /// The configs with which the table was active in the crashes.
        let configs: [String: String]
        var crashes = 0
        var lastCrash = ""
        var suspendedUntil: Int64?
    }

    /// The number of crashes without a commit in between that suspends a table.
    static let maxCrashes = 2
    /// The length of a suspension, which doubles with each further crash.
    private static let suspensions = Backoff(first: 20_000, longest: 1_800_000)

    /// The topics on which the writer is working.
    package var active: [String] = []
    private var suspects: [String: Suspect] = [:]
    private var hasCrashed = false
    private var random: SplitMix64

    package init(seed: UInt64) { random = SplitMix64(seed: seed) }

    /// When the next suspension ends.
    package var nextChange: Int64? { suspects.values.compactMap(\.suspendedUntil).min() }

    /// Clears a table that has made progress.
    package mutating func committed(_ topic: String) { suspects[topic] = nil }

    /// Blames the active tables for a crash. Their suspensions differ in length, so that those
    /// which were only active at the same time resume separately, and commit.
    package mutating func crashed(_ reason: String, _ orders: TableOrders, now: Int64) {
        hasCrashed = true
        for topic in active {
            guard let order = orders.tables[topic] else { continue }
            var suspect = suspects[topic] ?? Suspect(configs: order.configs)
            suspect.crashes += 1
            suspect.lastCrash = reason
            let excess = suspect.crashes - Self.maxCrashes + 1
            if excess > 0 {
                suspect.suspendedUntil = now + Self.suspensions.pause(after: excess, using: &random)
            }
            suspects[topic] = suspect
        }
    }

    /// Returns the orders for tables with these configs, by topic. Other configs clear a table.
    package mutating func orders(for configs: [String: [String: String]], now: Int64) -> TableOrders
    {
        suspects = suspects.filter { configs[$0.key] == $0.value.configs }
        var orders = TableOrders(tables: configs.mapValues(TableOrders.Order.init(configs:)))
        orders.reportsActivity = hasCrashed
        for (topic, suspect) in suspects {
            guard let end = suspect.suspendedUntil, end > now else {
                suspects[topic]?.suspendedUntil = nil
                continue
            }
            orders.tables[topic]?.suspension =
                "The table writer ended \(suspect.crashes) times while it worked on this table, "
                + "which is suspended for a while. The last time, it \(suspect.lastCrash). Raise "
                + "martlet.table.memory.max, or see the node's log."
        }
        return orders
    }
}
