import BlockingAdmin
import Hummingbird
import KafkaText
import MartletClient

/// Routes for brokers, their log directories and partition reassignments.
extension ConsoleAPI {
    func addBrokerRoutes(to api: RouterGroup<BasicRequestContext>) {
        api.json(.get, "brokers") { _ in try await brokers() }
        api.json(.get, "quorum") { _ in try await quorum() }
        api.json(.get, "repairs") { _ in try await repairs() }
        api.json(.get, "reassignments") { try await reassignments($0) }
        api.json(.post, "reassignments") { try await reassign($0.body) }
        api.json(.post, "elections") { try await elect($0.body) }
    }

    // MARK: Reading

    private func brokers() async throws -> JSONValue {
        let snapshot = try await snapshots.current()
        var leaders: [BrokerID: Int] = [:]
        var replicas: [BrokerID: Int] = [:]
        for part in snapshot.topics.lazy.flatMap(\.partitions) {
            if let leader = part.leader { leaders[leader, default: 0] += 1 }
            for replica in part.replicas { replicas[replica, default: 0] += 1 }
        }
        let rows = snapshot.cluster.nodes.map { node -> JSONValue in
            var row: JSONObject = [
                "id": .integer(node.id.rawValue), "host": .string(node.address.host),
                "port": .integer(node.address.port), "rack": .stringOrNull(node.rack),
                "isFenced": .boolean(node.isFenced),
                "isController": .boolean(node.id == snapshot.cluster.controller),
                "leaders": .integer(leaders[node.id] ?? 0),
                "replicas": .integer(replicas[node.id] ?? 0),
                "bytes": .integer(snapshot.bytes[node.id]),
            ]
            switch snapshot.disks[node.id] {
            case .success(let disks)?: row["disks"] = .array(Self.rows(disks))
            case .failure(let error)?: row["problem"] = .string("\(error)")
            case nil: row["disks"] = .array([])
            }
            return .object(row)
        }
        return .object(["rows": .array(rows)])
    }

    private static func rows(_ disks: [String: LogDirDescription]) -> [JSONValue] {
        disks.sorted { $0.key < $1.key }.map { path, disk in
            .object([
                "path": .string(path), "total": .integer(disk.totalBytes),
                "usable": .integer(disk.usableBytes), "error": .stringOrNull(disk.error?.name),
                "isCordoned": .boolean(disk.isCordoned),
            ])
        }
    }

    private func quorum() async throws -> JSONValue {
        let quorum = try await admin.describeQuorum()
        func rows(_ replicas: [QuorumDescription.Replica], _ role: String) -> [JSONValue] {
            replicas.map { replica in
                .object([
                    "id": .integer(replica.id.rawValue),
                    "role": .string(replica.id == quorum.leader ? "leader" : role),
                    "end": .integer(replica.logEndOffset.rawValue),
                    "lag": .integer(
                        max(0, quorum.highWatermark.rawValue - replica.logEndOffset.rawValue)),
                    "lastFetch": .integer(replica.lastFetchTimestamp),
                ])
            }
        }
        return .object([
            "epoch": .integer(quorum.leaderEpoch),
            "rows": .array(rows(quorum.voters, "voter") + rows(quorum.observers, "observer")),
        ])
    }

    /// Lists the damaged segments with the progress of their repairs, and each broker's scrubber.
    private func repairs() async throws -> JSONValue {
        let nodes = try await snapshots.current().cluster.nodes
        let found = await admin.scrubStatus(of: nodes.filter { !$0.isFenced }.map(\.id))
        if found.statuses.isEmpty, let error = found.errors.values.first { throw error }
        let statuses = found.statuses.sorted { $0.key < $1.key }
        let scrubbers = statuses.map { broker, status -> JSONValue in
            .object([
                "broker": .integer(broker.rawValue), "verified": .integer(status.verifiedMs),
                "remaining": .integer(status.remainingBytes),
            ])
        }
        let rows = statuses.flatMap { broker, status in status.damage.map { $0.json(on: broker) } }
        let unknown = nodes.map(\.id).filter { found.statuses[$0] == nil }
        let verdicts = statuses.flatMap(\.value.verdicts).filter { !$0.differences.isEmpty }
        return .object([
            "rows": .array(rows), "scrubbers": .array(scrubbers),
            "unknown": .array(unknown.map { .integer($0.rawValue) }),
            "differing": .integer(Set(verdicts.map(\.partition)).count),
            "damagedJournals": .integer(statuses.flatMap(\.value.damagedJournals).count),
            "hasHidden": .boolean(statuses.contains { $0.value.hidden > 0 }),
        ])
    }

    /// Lists the reassignments in progress, with the bytes copied to the new replicas and the total
    /// to copy.
    private func reassignments(_ call: ConsoleCall) async throws -> JSONValue {
        let page = try ListPage(call.query, sort: "partition")
        let moves = try await admin.listPartitionReassignments()
        let found = moves.keys.filter { page.finds($0.topic) }
        let ids = Array(try page.cut(found, ["partition": { $0 < $1 }]))
        let brokers = Set(ids.flatMap { moves[$0]?.replicas ?? [] })
        var sizes: [TopicPartition: [BrokerID: Int64]] = [:]
        async let queriedTails = admin.tailBytes(of: Array(brokers))
        if !ids.isEmpty {
            for (broker, result) in try await admin.describeLogDirs(of: Array(brokers), ids) {
                // An offline broker cannot report its progress.
                guard case .success(let disks) = result else { continue }
                for (id, replica) in disks.values.flatMap(\.replicas) {
                    sizes[id, default: [:]][broker] = replica.size
                }
            }
        }
        let tails = await queriedTails
        return .object(
            page.responseBody(ids, of: found.count) { id in
                let move = moves[id]
                func numbers(_ brokers: [BrokerID]?) -> JSONValue {
                    .array((brokers ?? []).map { .integer($0.rawValue) })
                }
                let adding = move?.adding ?? []
                let whole = tails[id] ?? sizes[id]?.filter { !adding.contains($0.key) }.values.max()
                let copied = adding.reduce(0) { $0 + min(sizes[id]?[$1] ?? 0, whole ?? 0) }
                return .object([
                    "topic": .string(id.topic), "partition": .integer(id.partition),
                    "replicas": numbers(move?.replicas), "adding": numbers(adding),
                    "removing": numbers(move?.removing), "copied": .integer(copied),
                    "bytes": .integer(whole.map { $0 * Int64(adding.count) }),
                ])
            })
    }

    // MARK: Updates

    /// Reassigns a partition. Without `replicas`, cancels the reassignment in progress.
    private func reassign(_ body: BodyFields) async throws -> JSONValue {
        let id = TopicPartition(
            topic: try body.text("topic"), partition: try body.number("partition"))
        let replicas = try body.numbers("replicas").map { BrokerID($0) }
        return try await changed {
            try await admin.alterPartitionReassignments([id: replicas.isEmpty ? nil : replicas])
                .result(id)
        }
    }

    /// Triggers a preferred leader election for each partition.
    private func elect(_ body: BodyFields) async throws -> JSONValue {
        var chosen: [TopicPartition]?
        if let topic = try body.optionalText("topic") {
            let found: TopicDescription = try await admin.describeTopics([topic]).result(topic)
            chosen = found.partitions.map {
                TopicPartition(topic: topic, partition: $0.partition)
            }
        }
        let partitions = chosen
        return try await changed {
            let results =
                if let partitions {
                    try await admin.electLeadersInBatches(.preferred, partitions)
                } else {
                    try await admin.electLeaders(.preferred)
                }
            for result in results.values {
                do throws(ClientError) { try result.get() } catch {
                    // Ignore ELECTION_NOT_NEEDED: the preferred replica is already the leader.
                    guard error.kafkaError == .electionNotNeeded else { throw error }
                }
            }
        }
    }
}
