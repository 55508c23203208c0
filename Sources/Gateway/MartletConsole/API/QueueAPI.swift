import BlockingAdmin
import Hummingbird
import KafkaText
import MartletClient
import NodeStatus

/// The routes that show and change the state of a share group's records.
extension ConsoleAPI {
    /// The maximum number of blocked partitions that a response describes.
    private static let maxBlockages = 10
    /// The time after which a redrive request responds, even if dead letters remain.
    private static let maxRedriveTime = Duration.seconds(15)

    /// A partition of a share group.
    private struct QueueRow {
        let id: TopicPartition
        let offset: ShareGroupOffset?
        /// The leader's state; nil if it reports none.
        let status: SharePartitionStatus?

        var json: JSONValue {
            .object([
                "topic": .string(id.topic), "partition": .integer(id.partition),
                "start": .integer(status?.startOffset ?? offset?.start.rawValue),
                "lag": .integer(offset?.lag), "inFlight": .integer(status?.inFlight),
                "ready": .integer(status?.ready), "waiting": .integer(status?.waiting),
                "age": .integer(status?.oldestState == nil ? nil : status?.oldestAgeMs),
                "blockage": .stringOrNull(status?.blockage),
            ])
        }
    }

    func addQueueRoutes(to api: RouterGroup<BasicRequestContext>) {
        api.json(.get, "groups/:group/queue") { try await queue($0) }
        api.json(.post, "groups/:group/skip") { try await perform(.skip, $0) }
        api.json(.post, "groups/:group/retry") { try await perform(.retry, $0) }
        api.json(.post, "groups/:group/redrive") { try await redrive($0) }
    }

    private func perform(_ command: RecordCommand, _ call: ConsoleCall) async throws -> JSONValue {
        let id = TopicPartition(
            topic: try call.body.text("topic"), partition: try call.body.number("partition"))
        try await admin.perform(
            command, group: call.name("group"), partition: id,
            offset: try call.body.number("offset"))
        return .object([:])
    }

    private func redrive(_ call: ConsoleCall) async throws -> JSONValue {
        let outcome = try await DeadLetterRedrive.run(
            group: call.name("group"), admin, executes: true,
            omitsMissing: try call.body.flag("omitMissing"), until: .now + Self.maxRedriveTime)
        await snapshots.forget()
        return .object([
            "redriven": .integer(outcome.redriven), "isComplete": .boolean(outcome.isComplete),
            "warnings": .array(outcome.warnings.map { .string($0) }),
        ])
    }

    private func queue(_ call: ConsoleCall) async throws -> JSONValue {
        let page = try ListPage(call.query, sort: "partition")
        let group = call.name("group")
        let offsets = try await admin.sharePartitions(of: group)
        let ids = offsets.keys.sorted()
        let (statuses, error) = await admin.shareStatus(group, of: ids)
        let all = ids.map { QueueRow(id: $0, offset: offsets[$0] ?? nil, status: statuses[$0]) }
        let found = all.filter { page.finds($0.id.topic) }
        let rows = try page.cut(
            found,
            [
                "partition": { $0.id < $1.id },
                "lag": { ($0.offset?.lag ?? -1) < ($1.offset?.lag ?? -1) },
            ])
        func sum(_ value: (SharePartitionStatus) -> Int64) -> JSONValue {
            statuses.isEmpty ? .null : .integer(statuses.values.map(value).reduce(0, &+))
        }
        var body = page.responseBody(rows, of: found.count) { $0.json }
        body["lag"] = .integer(all.compactMap { $0.offset?.lag }.reduce(0, &+))
        body["inFlight"] = sum(\.inFlight)
        body["ready"] = sum(\.ready)
        body["waiting"] = sum(\.waiting)
        body["blockedByKey"] = sum(\.blockedByKey)
        body["deadLettersPending"] = sum(\.deadLettersPending)
        body["expired"] = sum(\.expired)
        body["unreported"] = .integer(all.count { $0.status == nil })
        body["blocked"] = .array(
            all.filter { $0.status?.blockingOffset != nil }.prefix(Self.maxBlockages).map(\.json))
        body["problem"] = .stringOrNull(error.map { "\($0)" })
        body["deadLetters"] = try await deadLetters(of: group)
        return .object(body)
    }

    /// Returns the name of the group's dead-letter topic, which is empty if it has none, and the
    /// number of its records, which is null if the topic is missing or hidden. Returns null if the
    /// user may not describe the group's configs.
    private func deadLetters(of group: String) async throws -> JSONValue {
        let name: String
        do throws(ClientError) { name = try await admin.deadLetterTopic(of: group) ?? "" } catch {
            guard error.kafkaError == .groupAuthorizationFailed else { throw error }
            return .null
        }
        let topic =
            name.isEmpty ? nil : try await snapshots.current().topics.first { $0.name == name }
        return .object(["topic": .string(name), "records": .integer(topic?.records)])
    }
}
