import ConnectCore
import ConnectWorkerCore
import KafkaWire
import MartletClient

/// The offsets endpoints. The worker stores source offsets; sink offsets are those of the sink's
/// consumer group.
extension ConnectAPI {
    func offsets(_ route: APIRoute, _ body: ConnectValue?) async throws -> Reply {
        switch route {
        case .offsets(let name):
            let config = try known(name)
            if runsInJava(name) { return Reply(body: try await callJava("offsets", config)) }
            return Reply(body: APIBody.offsets(try await offsets(of: name)))
        case .setOffsets(let name):
            guard let list = body?.map?["offsets"]?.array, !list.isEmpty else {
                throw APIError(
                    400, "Partitions / offsets need to be provided for an alter offsets request")
            }
            try checkIsStopped(name)
            if runsInJava(name) { return try await setJavaOffsets(name, ["body": body ?? .null]) }
            if plugin(name)?.kind == .sink {
                try await setGroupOffsets(name, list)
            } else {
                try await setSourceOffsets(name, list)
            }
            return message("The offsets for this connector have been altered successfully")
        case .deleteOffsets(let name):
            try checkIsStopped(name)
            if runsInJava(name) { return try await setJavaOffsets(name, [:]) }
            if plugin(name)?.kind == .sink {
                try await deleteGroup(of: name)
            } else {
                let storage = try await storage(of: name)
                try await fenceTasks(of: name)
                let all = try await storage.all(of: name)
                try await storage.store(name, all.map { ($0.partition, nil) })
            }
            return message("The offsets for this connector have been reset successfully")
        default: preconditionFailure("the route \(route) belongs to another handler")
        }
    }

    private func runsInJava(_ name: String) -> Bool { worker.profile(of: name)?.runtime == .java }

    /// Has the JVM alter or reset offsets, which lets the connector check and apply the change.
    private func setJavaOffsets(_ name: String, _ fields: ConnectMap) async throws -> Reply {
        // The JVM must be running for the connector's kind to be known.
        _ = try await worker.environment.javaHost().process()
        if worker.profile(of: name)?.kind == .source { try await fenceTasks(of: name) }
        // The connector may have been resumed while the JVM started.
        try checkIsStopped(name)
        return Reply(body: try await callJava("setOffsets", try known(name), fields))
    }

    private func message(_ text: String) -> Reply {
        Reply(body: .map(["message": .string(text)]))
    }

    private func checkIsStopped(_ name: String) throws(APIError) {
        _ = try known(name)
        guard !worker.update({ $0.isStopped(name) }) else { return }
        throw APIError(
            400,
            "Connectors must be in the STOPPED state before their offsets can be modified: PUT "
                + "/connectors/\(name)/stop")
    }

    private func offsets(
        of name: String
    ) async throws -> [(partition: ConnectMap, offset: ConnectMap)] {
        guard plugin(name)?.kind == .sink else {
            return try await storage(of: name).all(of: name)
        }
        let committed = try await admin.listGroupOffsets(group(of: name))
        return committed.sorted { $0.key < $1.key }.map { partition, committed in
            (
                [
                    "kafka_topic": .string(partition.topic),
                    "kafka_partition": .int64(Int64(partition.partition)),
                ], ["kafka_offset": .int64(committed.offset.rawValue)]
            )
        }
    }

    private func group(of name: String) throws -> String {
        let environment = worker.environment
        let config = worker.update { $0.config(of: name) } ?? [:]
        try environment.settings.overridePolicy.enforce(on: config)
        return ClientConfigs(
            worker: environment.settings.properties, connector: config, log: environment.log
        ).group(of: name)
    }

    // MARK: Sources

    private func setSourceOffsets(_ name: String, _ list: [ConnectValue]) async throws {
        var offsets: [(partition: ConnectMap, offset: ConnectMap?)] = []
        for entry in list {
            guard let map = entry.map, let partition = map["partition"]?.map else {
                throw APIError(400, "Each element of 'offsets' must have a 'partition' object")
            }
            let offset = map["offset"]?.map
            guard offset != nil || map["offset"]?.isNull ?? true else {
                throw APIError(400, "Each 'offset' must be an object, or null to delete the offset")
            }
            if let reason = plugin(name)?.checkOffset(offset, partition) {
                throw APIError(400, reason)
            }
            offsets.append((partition, offset))
        }
        try await fenceTasks(of: name)
        try await storage(of: name).store(name, offsets)
    }

    /// Returns the offset storage of a source.
    private func storage(of name: String) async throws -> any OffsetStorage {
        let config = worker.update { $0.config(of: name) } ?? [:]
        return try await worker.offsets(for: try worker.environment.resolve(config))
    }

    /// Fences an exactly-once source's tasks, so that none can overwrite offsets that a user sets.
    private func fenceTasks(of name: String) async throws {
        guard let cluster, worker.environment.settings.exactlyOnceSources == .enabled else {
            return
        }
        try await cluster.fence(name)
    }

    // MARK: Sinks

    private func setGroupOffsets(_ name: String, _ list: [ConnectValue]) async throws {
        var changed: [TopicPartition: CommittedOffset] = [:]
        var deleted: [TopicPartition] = []
        for entry in list {
            let (partition, offset) = try Self.groupOffset(entry)
            if let offset {
                changed[partition] = CommittedOffset(Offset(offset))
            } else {
                deleted.append(partition)
            }
        }
        var results: [Result<Void, ClientError>] = []
        if !changed.isEmpty {
            results += try await admin.alterGroupOffsets(group(of: name), changed).values
        }
        if !deleted.isEmpty {
            results += try await admin.deleteGroupOffsets(group(of: name), deleted).values
        }
        for result in results { try result.get() }
    }

    private func deleteGroup(of name: String) async throws {
        let group = try group(of: name)
        do throws(ClientError) { try await admin.deleteGroups([group])[group]?.get() } catch {
            // The group does not exist if it never committed or was already deleted.
            guard error.kafkaError == .groupIDNotFound else { throw error }
        }
    }

    /// Parses a topic partition and its offset. A nil offset requests a deletion.
    private static func groupOffset(
        _ entry: ConnectValue
    ) throws(APIError) -> (TopicPartition, Int64?) {
        let partition = entry.map?["partition"]?.map
        guard let topic = partition?["kafka_topic"]?.string,
            let number = partition?["kafka_partition"]?.wholeNumber.flatMap(Int32.init(exactly:))
        else {
            throw APIError(
                400,
                "The partition for a sink connector offset must contain the keys 'kafka_topic' (a "
                    + "string) and 'kafka_partition' (an integer)"
            )
        }
        let place = TopicPartition(topic: topic, partition: number)
        guard let offset = entry.map?["offset"], !offset.isNull else { return (place, nil) }
        guard let number = offset.map?["kafka_offset"]?.wholeNumber, number >= 0 else {
            throw APIError(
                400,
                "The offset for a sink connector should either be null or contain the key "
                    + "'kafka_offset' (an integer)"
            )
        }
        return (place, number)
    }
}

extension ConnectValue {
    /// The value as an integer, also if it is a numeric string.
    fileprivate var wholeNumber: Int64? { integer ?? string.flatMap { Int64($0) } }
}
