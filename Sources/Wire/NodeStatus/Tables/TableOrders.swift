/// The message in which a node assigns tables to its writer process. It replaces the previous one.
package struct TableOrders: Codable, Equatable, Sendable {
    /// The assignment of one topic.
    package struct Order: Codable, Equatable, Sendable {
        /// The topic's own `martlet.table.*` configs.
        package var configs: [String: String]
        /// Why the table must not be written for now; it is only reported.
        package var suspension: String?

        package init(configs: [String: String]) { self.configs = configs }
    }

    /// By topic.
    package var tables: [String: Order]
    /// Whether the writer must report `TableReport.active`, because its predecessor has crashed.
    package var reportsActivity = false

    package init(tables: [String: Order]) { self.tables = tables }
}

/// A message from the writer process to its node.
package struct TableReport: Codable, Sendable {
    /// The `TableStatus` of the tables that have changed, as JSON by topic.
    package var statuses: [String: String]
    /// The topics on which threads work from now on, if that has changed.
    package var active: [String]?

    package init(statuses: [String: String] = [:], active: [String]? = nil) {
        self.statuses = statuses
        self.active = active
    }
}
