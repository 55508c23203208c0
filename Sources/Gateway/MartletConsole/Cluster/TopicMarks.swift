import BlockingAdmin
import KafkaConfig
import KafkaText
import MartletClient
import NodeStatus

/// The topics that are damaged, are copied by a link, or are tables.
struct TopicMarks: Sendable {
    /// The state of a link or a table that the user may not query, or whose query has failed.
    private static let unknown = "unknown"

    private var damaged: [String: Set<Int32>] = [:]
    private var differing: [String: Set<Int32>] = [:]
    /// The links of the topics that are not writable.
    private var links: [String: (name: String, state: String)] = [:]
    private var tables: [String: (name: String?, state: String)] = [:]
    /// What could not be queried, with the reasons.
    private(set) var unchecked: [String] = []

    /// Creates the marks of a cluster that has not been queried yet.
    init() { unchecked = ["damage, links and tables: the query is in progress"] }

    /// Queries the topics of a snapshot.
    init(of snapshot: ClusterSnapshot, _ admin: Admin) async {
        await addDamage(on: snapshot.cluster.nodes.filter { !$0.isFenced }.map(\.id), admin)
        do {
            try await addConfigs(of: snapshot.topics.map(\.name), admin)
        } catch { unchecked.append("links and tables: \(error)") }
        do { try await addLinkStates(admin) } catch { unchecked.append("links: \(error)") }
        do { try await addTableStates(admin) } catch { unchecked.append("tables: \(error)") }
    }

    /// Adds the marks of a topic to its row.
    func add(of topic: String, to row: inout JSONObject) {
        row["damaged"] = .integer(damaged[topic]?.count ?? 0)
        row["differing"] = .integer(differing[topic]?.count ?? 0)
        row["link"] = links[topic].map { ["name": .string($0.name), "state": .string($0.state)] }
        row["table"] = tables[topic].map {
            ["name": .stringOrNull($0.name), "state": .string($0.state)]
        }
    }

    private mutating func addDamage(on brokers: [BrokerID], _ admin: Admin) async {
        let found = await admin.scrubStatus(of: brokers)
        for status in found.statuses.values {
            for id in status.damage.map(\.partition) {
                damaged[id.topic, default: []].insert(id.partition)
            }
            for id in status.verdicts.filter({ !$0.differences.isEmpty }).map(\.partition.name) {
                differing[id.topic, default: []].insert(id.partition)
            }
        }
        if let (broker, error) = found.errors.min(by: { $0.key < $1.key }) {
            unchecked.append("damage on broker \(broker): \(error)")
        }
    }

    /// Finds links and tables in the topics' own configs, which need no permission on the cluster.
    private mutating func addConfigs(of topics: [String], _ admin: Admin) async throws {
        let linkKey = ConfigKey.martletLinkState.name
        let tableKey = ConfigKey.martletTableMode.name
        for batch in topics.map(ConfigResource.topic).batches(of: BulkLimits.topics) {
            let results = try await admin.describeConfigs(batch, names: [linkKey, tableKey])
            // The others have just been deleted, or their configs are hidden from this user.
            for case (let topic, .success(let entries)) in results {
                func value(_ key: String) -> String? { entries.first { $0.name == key }?.value }
                if let copy = value(linkKey).flatMap(LinkedTopic.init(json:)),
                    copy.phase != .promoted
                {
                    links[topic.name] = (copy.link, Self.unknown)
                }
                if value(tableKey)?.trimmed ?? "none" != "none" {
                    tables[topic.name] = (nil, Self.unknown)
                }
            }
        }
    }

    private mutating func addLinkStates(_ admin: Admin) async throws {
        guard !links.isEmpty else { return }
        for link in try await admin.links() {
            for topic in link.topics { links[topic.name]?.state = link.shownState(of: topic) }
        }
    }

    private mutating func addTableStates(_ admin: Admin) async throws {
        guard !tables.isEmpty else { return }
        for table in try await admin.tables(of: Array(tables.keys)) {
            tables[table.topic] = (table.table, table.state.rawValue)
        }
    }
}

extension LinkOverview {
    /// Returns a topic's condition, which is `copying` only if nothing keeps the link from copying.
    func shownState(of topic: Topic) -> String {
        guard topic.condition == LinkedTopic.Phase.copying.rawValue else { return topic.condition }
        if isPaused { return "paused" }
        let isFailing = findings.contains { $0.kind == .unavailable || $0.kind.isRejection }
        return isFailing ? "failing" : topic.condition
    }

    /// The link's JSON, with the `shownState` of each topic.
    var consoleJSON: JSONValue {
        var link = json(withPartitions: false).object ?? [:]
        let rows = zip(link["topics"]?.array ?? [], topics).map { json, topic -> JSONValue in
            var row = json.object ?? [:]
            row["shownState"] = .string(shownState(of: topic))
            return .object(row)
        }
        link["topics"] = .array(rows)
        return .object(link)
    }
}
