import ClientCore
import Foundation
import KafkaText
import KafkaWire
import RESTCore

/// The v2 endpoints for consumer instances.
extension RESTService {
    /// The maximum number of instances.
    private static let instanceLimit = 10_000
    /// The maximum size in bytes of an instance's name, which is kept as long as the instance.
    static let maxNameBytes = 4096
    /// The default maximum size in bytes of a response with records.
    private static let defaultResponseBytes: Int64 = 4 << 20

    func consumer(_ operation: ConsumerOperation, _ call: Call) async throws -> RESTResponse {
        if operation == .create { return try await create(call) }
        let group = call.request.name("group")
        let id = call.request.name("instance")
        let name = ConsumerName(group: group, instance: id)
        guard let instance = instances.enter(name) else {
            throw RESTError.consumerNotFound(id, in: group)
        }
        defer { instances.leave(name) }
        // Do not reveal another user's instance.
        guard instance.group.login == call.clients.login else {
            throw RESTError.consumerNotFound(id, in: group)
        }
        switch operation {
        case .delete:
            _ = await instances.remove(name)
            return .done
        case .records: return try await records(of: instance, call)
        case .commit, .committed: return try await offsets(operation, instance, call)
        case .seek, .seekToBeginning, .seekToEnd: return try await seek(operation, instance, call)
        default: return try await choose(operation, instance, call)
        }
    }

    private func create(_ call: Call) async throws -> RESTResponse {
        let body = call.request.body
        let group = call.request.name("group")
        let name = body.text("name") ?? body.text("id") ?? "rest-consumer-\(UUID().uuidString)"
        guard name.utf8.count <= Self.maxNameBytes else {
            throw RESTError(
                422,
                "The consumer instance name has \(name.utf8.count) bytes; the limit is "
                    + "\(Self.maxNameBytes). Choose a shorter one")
        }
        var options = ConsumerInstance.Options()
        if let format = body.text("format")?.lowercased() {
            options.format = EmbeddedFormat(rawValue: format) ?? .binary
        }
        if options.format.needsRegistry { options.schemas = try await schemas(call.clients) }
        options.commitsAutomatically = body.flag("auto.commit.enable") ?? true
        options.minBytes = Int(max(1, body.integer("fetch.min.bytes") ?? 1))
        if let timeout = body.integer("consumer.request.timeout.ms") {
            options.timeout = .milliseconds(timeout)
        }
        var settings: ConsumerSettings = try access.settings(for: call.clients.login) {
            $0.group = GroupSettings(id: group)
            // Keep the fetch buffers small, because there may be thousands of instances.
            $0.bufferBytes = 1 << 20
            $0.fetchMaxBytes = 1 << 20
            $0.partitionMaxBytes = 256 << 10
        }
        settings.group?.id = group
        settings.group?.commitsAutomatically = false
        switch body.text("auto.offset.reset")?.lowercased() {
        case "earliest": settings.offsetReset = .earliest
        case "latest": settings.offsetReset = .latest
        case "none": settings.offsetReset = .none
        default: break
        }
        guard instances.count < Self.instanceLimit else {
            throw RESTError(
                503,
                "The gateway has reached its limit of \(Self.instanceLimit) consumer instances. "
                    + "Delete unused instances")
        }
        let instance = ConsumerInstance(settings, options, call.clients, commits, log: log)
        let key = ConsumerName(group: group, instance: name)
        guard instances.add(key, instance) else { throw RESTError.consumerExists(name, in: group) }
        // Delete the instance as soon as its owner's credentials are rejected. It would otherwise
        // keep its name and its partitions until the idle timeout.
        await instance.observeCredentials { [instances, weak instance] in
            instances.evict(key) { $0 === instance }
        }
        let path = ["consumers", group, "instances", name].map(\.percentEncoded)
        return RESTResponse(
            .object([
                "instance_id": .string(name),
                "base_uri": .string("\(call.base)/\(path.joined(separator: "/"))"),
            ]))
    }

    // MARK: Subscription and assignment

    private func choose(
        _ operation: ConsumerOperation, _ instance: ConsumerInstance, _ call: Call
    ) async throws -> RESTResponse {
        let body = call.request.body
        switch operation {
        case .subscribe:
            if let pattern = body.text("topic_pattern") {
                guard !body.has("topics") else {
                    throw RESTError(422, "Specify either topics or topic_pattern, not both")
                }
                try await instance.subscribe(pattern: pattern)
            } else {
                guard let topics = body.texts("topics"), !topics.isEmpty else {
                    throw RESTError(
                        422, "The subscription is missing. Specify topics or topic_pattern")
                }
                try await instance.subscribe(to: topics)
            }
        case .subscription:
            return RESTResponse(.object(["topics": .strings(await instance.topics)]))
        case .unsubscribe: await instance.unsubscribe()
        case .assign: try await instance.assign(body.partitions("partitions"))
        default:
            let partitions = await instance.assignment.sorted()
            return RESTResponse(
                .object(["partitions": .array(partitions.map { .object($0.fields) })]))
        }
        return .done
    }

    private func seek(
        _ operation: ConsumerOperation, _ instance: ConsumerInstance, _ call: Call
    ) async throws -> RESTResponse {
        let body = call.request.body
        guard operation == .seek else {
            try await instance.seek(
                toBeginning: operation == .seekToBeginning, body.partitions("partitions"))
            return .done
        }
        var offsets: [TopicPartition: Offset] = [:]
        for entry in body.objects("offsets") {
            offsets[entry.partition] = Offset(entry.integer("offset") ?? 0)
        }
        var times: [TopicPartition: Int64] = [:]
        for entry in body.objects("timestamps") {
            let text = entry.text("timestamp") ?? ""
            guard let time = ISOInstant(text, .utc)?.milliseconds ?? Int64(text) else {
                throw RESTError(
                    400,
                    "timestamp must be an ISO 8601 time such as 2021-02-05T19:14:42Z, got \(text)")
            }
            times[entry.partition] = time
        }
        try await instance.seek(offsets)
        try await instance.seek(times)
        return .done
    }

    // MARK: Offsets and records

    private func offsets(
        _ operation: ConsumerOperation, _ instance: ConsumerInstance, _ call: Call
    ) async throws -> RESTResponse {
        let body = call.request.body
        guard operation == .commit else {
            let requested = body.has("partitions") ? body.partitions("partitions") : nil
            let offsets = try await instance.committed(requested).sorted { $0.key < $1.key }
            return RESTResponse(
                .object([
                    "offsets": .array(
                        offsets.map { id, offset in
                            var fields = id.fields
                            fields["offset"] = .integer(offset.offset.rawValue)
                            fields["metadata"] = .string(offset.metadata)
                            return .object(fields)
                        })
                ]))
        }
        guard body.has("offsets") else {
            try await instance.commit(nil)
            return RESTResponse(.array([]))
        }
        var offsets: [TopicPartition: CommittedOffset] = [:]
        for entry in body.objects("offsets") {
            // The REST Proxy API takes the offset of the last processed record; Kafka takes the
            // next one.
            let next = (entry.integer("offset") ?? 0).addingReportingOverflow(1)
            guard !next.overflow else {
                throw RESTError(400, "offset must be less than \(Int64.max)")
            }
            offsets[entry.partition] = CommittedOffset(
                Offset(next.partialValue), metadata: entry.text("metadata") ?? "")
        }
        try await instance.commit(offsets)
        return RESTResponse(.array([]))
    }

    private func records(of instance: ConsumerInstance, _ call: Call) async throws -> RESTResponse {
        let format = instance.options.format
        if let requested = call.http.headers[.accept].flatMap({ EmbeddedFormat(header: $0) }),
            requested != format
        {
            throw RESTError.wrongFormat(requested, of: format)
        }
        func option(_ name: String) -> Int64? {
            call.request.option(name).flatMap { Int64($0) }.flatMap { $0 > 0 ? $0 : nil }
        }
        // Check again that the user may read schemas: the ACLs may have changed since the instance
        // was created.
        if format.needsRegistry { _ = try await schemas(call.clients) }
        let timeout = option("timeout").map { Duration.milliseconds($0) }
        let maxBytes = Int(min(option("max_bytes") ?? Self.defaultResponseBytes, 64 << 20))
        let bytes = try await call.clients.authentication.whileValid {
            try await instance.records(timeout: timeout, maxBytes: maxBytes, reserving: call.memory)
        }
        return RESTResponse(body: .bytes(bytes), contentType: format.contentType)
    }
}

extension Fields {
    fileprivate var partition: TopicPartition {
        TopicPartition(topic: text("topic") ?? "", partition: id("partition") ?? 0)
    }
    fileprivate func partitions(_ name: String) -> [TopicPartition] {
        objects(name).map(\.partition)
    }
}

extension TopicPartition {
    fileprivate var fields: JSONObject {
        ["topic": .string(topic), "partition": .integer(partition)]
    }
}
