import Hummingbird
import KafkaText
import MartletClient

/// Routes for topics and their partitions.
extension ConsoleAPI {
    func addTopicRoutes(to api: RouterGroup<BasicRequestContext>) {
        api.json(.get, "topics") { try await topics($0) }
        api.json(.post, "topics") { try await createTopic($0.body) }
        api.json(.get, "topics/:topic") { try await topic($0.name("topic")) }
        api.json(.delete, "topics/:topic") { call in
            try await changed { try await admin.deleteTopic(call.name("topic")) }
        }
        api.json(.get, "topics/:topic/partitions") { try await partitions($0) }
        api.json(.post, "topics/:topic/partitions") { call in
            let topic = call.name("topic")
            let count = try call.body.number("count", as: Int32.self)
            return try await changed {
                try await admin.createPartitions([topic: count]).result(topic)
            }
        }
        api.json(.post, "topics/:topic/truncate") { try await deleteRecords($0) }
    }

    /// Runs a change to the cluster, then invalidates the cached snapshot.
    func changed(_ change: () async throws -> Void) async throws -> JSONValue {
        try await change()
        await snapshots.forget()
        return .object(["done": .boolean(true)])
    }

    // MARK: Reading

    private func topics(_ call: ConsoleCall) async throws -> JSONValue {
        let page = try ListPage(call.query, sort: "name")
        let showsInternal = call.query["internal"] == "true"
        let snapshot = try await snapshots.current()
        let marks = await marks.current(snapshot)
        let matching = snapshot.topics.filter { page.finds($0.name) }
        let found = matching.filter { showsInternal || !$0.isInternal }
        let rows = try page.cut(
            found,
            [
                "name": { $0.name < $1.name },
                "partitions": { $0.partitions.count < $1.partitions.count },
                "records": { ($0.records ?? -1) < ($1.records ?? -1) },
                "bytes": { ($0.bytes ?? -1) < ($1.bytes ?? -1) },
                "rate": { ($0.rate ?? -1) < ($1.rate ?? -1) },
            ])
        var body = page.responseBody(rows, of: found.count) { .object(Self.row($0, marks)) }
        body["internal"] = .integer(matching.count(where: \.isInternal))
        return .object(body)
    }

    private static func row(_ topic: ClusterSnapshot.Topic, _ marks: TopicMarks) -> JSONObject {
        var row: JSONObject = [
            "name": .string(topic.name), "isInternal": .boolean(topic.isInternal),
            "partitions": .integer(topic.partitions.count),
            "replicas": .integer(topic.partitions.map(\.replicas.count).max() ?? 0),
            "records": .integer(topic.records), "bytes": .integer(topic.bytes),
            "remoteBytes": .integer(topic.remoteBytes),
            "rate": topic.rate.map { .double($0) } ?? .null,
            "underReplicated": .integer(topic.underReplicated),
            "withoutLeader": .integer(topic.withoutLeader), "problem": .stringOrNull(topic.problem),
        ]
        marks.add(of: topic.name, to: &row)
        return row
    }

    /// Returns a topic. Throws `ConsoleError` 404 if the user cannot see it.
    func known(_ name: String) async throws -> ClusterSnapshot.Topic {
        if let topic = try await snapshots.current().topic(name) { return topic }
        // Refresh the cached cluster snapshot: the topic may have been created after it was taken.
        await snapshots.forget()
        guard let topic = try await snapshots.current().topic(name) else {
            throw ConsoleError(
                404, "topic '\(name)' does not exist, or you are not authorized to describe it",
                remedy: "Search for it on the Topics page.")
        }
        return topic
    }

    private func topic(_ name: String) async throws -> JSONValue {
        let topic = try await known(name)
        let marks = await marks.current(try await snapshots.current())
        var row = Self.row(topic, marks)
        row["unchecked"] = .array(marks.unchecked.map { .string($0) })
        row["id"] = .string("\(topic.id)")
        return .object(row)
    }

    private func partitions(_ call: ConsoleCall) async throws -> JSONValue {
        let page = try ListPage(call.query, sort: "partition")
        let all = try await known(call.name("topic")).partitions
        let found = page.search.isEmpty ? all : all.filter { "\($0.number)" == page.search }
        let rows = try page.cut(
            found,
            [
                "partition": { $0.number < $1.number },
                "leader": { ($0.leader ?? .none) < ($1.leader ?? .none) },
                "records": { ($0.records ?? -1) < ($1.records ?? -1) },
                "bytes": { ($0.bytes ?? -1) < ($1.bytes ?? -1) },
                "rate": { ($0.rate ?? -1) < ($1.rate ?? -1) },
            ])
        return .object(
            page.responseBody(rows, of: found.count) { part in
                .object([
                    "partition": .integer(part.number), "leader": .integer(part.leader?.rawValue),
                    "replicas": .array(part.replicas.map { .integer($0.rawValue) }),
                    "inSync": .array(part.inSync.map { .integer($0.rawValue) }),
                    "start": .integer(part.start), "end": .integer(part.end),
                    "records": .integer(part.records), "bytes": .integer(part.bytes),
                    "remoteBytes": .integer(part.remoteBytes),
                    "rate": part.rate.map { .double($0) } ?? .null,
                ])
            })
    }

    // MARK: Updates

    private func createTopic(_ body: BodyFields) async throws -> JSONValue {
        let name = try body.text("name")
        let topic = NewTopic(
            name, partitions: try body.optionalNumber("partitions"),
            replicationFactor: try body.optionalNumber("replicationFactor"),
            configs: try body.properties("configs"))
        let isDryRun = try body.flag("validateOnly")
        return try await changed {
            _ = try await admin.createTopics([topic], validateOnly: isDryRun).result(name)
        }
    }

    /// Deletes the records before an offset, or all records if no offset is given.
    private func deleteRecords(_ call: ConsoleCall) async throws -> JSONValue {
        let topic = try await known(call.name("topic"))
        var before: [TopicPartition: Offset?] = [:]
        let chosen: Int32? = try call.body.optionalNumber("partition")
        let offset: Int64? = try call.body.optionalNumber("before")
        for part in topic.partitions where chosen == nil || chosen == part.number {
            before[TopicPartition(topic: topic.name, partition: part.number)] = .some(
                offset.map { Offset($0) })
        }
        guard !before.isEmpty else {
            throw ConsoleError(404, "topic '\(topic.name)' has no partition \(chosen ?? 0)")
        }
        return try await changed {
            for result in try await admin.deleteRecords(before: before).values {
                _ = try result.get()
            }
        }
    }
}
