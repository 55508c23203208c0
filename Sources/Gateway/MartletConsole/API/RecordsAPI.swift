import BlockingAdmin
import ConsoleCore
import Hummingbird
import KafkaText
import KafkaWire
import MartletClient

/// Routes that search, follow and produce records.
extension ConsoleAPI {
    /// The maximum number of bytes shown in the view of a single record.
    private static let wholeBytes = 4 << 20
    /// The size in bytes of the fetch buffer of one search or lookup.
    static let readerBytes = 32 << 20
    /// How many offsets before each partition's end the live tail starts, so that records produced
    /// just after the preceding search are not missed.
    private static let overlap: Int64 = 5

    func addRecordRoutes(to api: RouterGroup<BasicRequestContext>) {
        // A search is read-only, but uses POST because it carries an offset range for each
        // partition.
        api.json(.post, "topics/:topic/search") { try await search($0) }
        api.json(.post, "topics/:topic/records") { try await produce($0) }
        api.json(.get, "topics/:topic/records/:partition/:offset") { try await record($0) }
        api.events("topics/:topic/follow") { try await follow($0) }
    }

    private func formats(_ call: ConsoleCall) async throws -> RecordFormats {
        try await formats(
            call.name("topic"), key: call.query["keyFormat"], value: call.query["valueFormat"],
            fields: call.query["fields"])
    }

    private func formats(
        _ topic: String, key: String?, value: String?, fields: String?
    ) async throws -> RecordFormats {
        RecordFormats(
            topic, key: try .init(key, "keyFormat"), value: try .init(value, "valueFormat"),
            try await schemaCodecs(), preview: try RecordPreview(fields: fields ?? ""),
            hidesSecrets: isReadOnly)
    }

    // MARK: Searching

    private func search(_ call: ConsoleCall) async throws -> JSONValue {
        let topic = call.name("topic")
        let filter = try RecordFilter(try call.body.optionalText("filter") ?? "")
        let limit = try call.body.optionalNumber("limit", as: Int.self) ?? 50
        guard 1...ListPage.maxCount ~= limit else {
            throw ConsoleError(
                400, "limit must be between 1 and \(ListPage.maxCount), got \(limit)")
        }
        let start = try SearchStart(call.body)
        let rest = try call.body.rows("rest")
        var ranges: [Int32: Range<Int64>] = [:]
        for part in rest {
            let from: Int64 = try part.number("from")
            guard from >= 0 else {
                throw ConsoleError(
                    400, "'from' in 'rest' must be a non-negative offset, got \(from)")
            }
            ranges[try part.number("partition")] = from..<max(from, try part.number("to"))
        }
        if rest.isEmpty { ranges = try await self.ranges(topic, start) }
        let formats = try await formats(
            topic, key: try call.body.optionalText("keyFormat"),
            value: try call.body.optionalText("valueFormat"),
            fields: try call.body.optionalText("fields"))
        var scan = RecordScan(topic, ranges, filter, formats, isBackward: start.isBackward)
        let consumer = try clients.consumer(bufferBytes: Self.readerBytes)
        let found: [DisplayedRecord]
        do { found = try await scan.next(limit, RangeReader(consumer: consumer)) } catch {
            await consumer.close()
            throw error
        }
        await consumer.close()
        return .object([
            "rows": .array(found.map(\.json)), "searched": .integer(scan.count),
            "left": .integer(scan.rest.values.reduce(0) { $1.count.saturatingSum($0) }),
            "rest": .array(
                scan.rest.sorted { $0.key < $1.key }.map { number, range in
                    .object([
                        "partition": .integer(number), "from": .integer(range.lowerBound),
                        "to": .integer(range.upperBound),
                    ])
                }),
        ])
    }

    /// Returns the offset range to search in each partition.
    private func ranges(
        _ topic: String, _ start: SearchStart
    ) async throws -> [Int32: Range<Int64>] {
        let partitions = try await self.partitions(of: topic, start.partition)
        async let firsts = offsets(partitions, .earliest)
        let ends = try await offsets(partitions, .latest)
        var ranges: [Int32: Range<Int64>] = [:]
        let starts = try await firsts
        var from = starts
        if case .time(let time) = start.position {
            // If no record is that recent, the search starts at the end of the partition.
            from = ends.merging(try await offsets(partitions, .timestamp(time))) { $1 }
        }
        for id in partitions {
            guard let first = starts[id], let end = ends[id] else { continue }
            var low = max(first, from[id] ?? first)
            if case .offset(let offset) = start.position { low = max(first, offset) }
            if low < end { ranges[id.partition] = low..<end }
        }
        if case .offset(let offset) = start.position, ranges.isEmpty, let id = partitions.first {
            let end = ends[id] ?? 0
            guard end > starts[id] ?? 0 else { return [:] }
            throw ConsoleError(
                400, "offset \(offset) is beyond the end of \(topic), partition \(id.partition)",
                remedy: "The last record is at offset \(end - 1).")
        }
        return ranges
    }

    /// Returns the topic's partitions that have a leader, restricted to `chosen` if it is given.
    private func partitions(
        of topic: String, _ chosen: Int32?
    ) async throws -> [TopicPartition] {
        let found: TopicDescription = try await admin.describeTopics([topic]).result(topic)
        let partitions = found.partitions.filter {
            $0.leader != nil && (chosen == nil || chosen == $0.partition)
        }
        guard !partitions.isEmpty else {
            throw ConsoleError(
                404,
                "topic \(topic) has no partition \(chosen.map { "\($0) " } ?? "")with a leader",
                remedy:
                    "The topic has \(found.partitions.count) partitions; see its Partitions tab.")
        }
        return partitions.map { TopicPartition(topic: topic, partition: $0.partition) }
    }

    /// Lists offsets, omitting partitions that have none for `spec`.
    func offsets(
        _ partitions: [TopicPartition], _ spec: OffsetSpec
    ) async throws -> [TopicPartition: Int64] {
        let specs = Dictionary(partitions.map { ($0, spec) }, uniquingKeysWith: { $1 })
        var offsets: [TopicPartition: Int64] = [:]
        for (id, result) in try await admin.listOffsets(specs) {
            offsets[id] = try result.get().offset?.rawValue
        }
        return offsets
    }

    /// Returns a single record in full.
    private func record(_ call: ConsoleCall) async throws -> JSONValue {
        let topic = call.name("topic")
        guard let partition = Int32(call.name("partition")), let offset = Int64(call.name("offset"))
        else { throw ConsoleError(400, "the partition and offset must be integers") }
        let formats = try await formats(call)
        let consumer = try clients.consumer(bufferBytes: Self.readerBytes)
        var found: DisplayedRecord?
        let id = TopicPartition(topic: topic, partition: partition)
        do {
            let end = try await offsets([id], .latest)[id] ?? 0
            if 0..<end ~= offset {
                try await RangeReader(consumer: consumer).read(
                    [id: offset..<offset + 1], until: .now + ClusterClients.timeout
                ) { record in
                    found = DisplayedRecord(record, limit: Self.wholeBytes, formats)
                    return false
                }
            }
        } catch {
            await consumer.close()
            throw error
        }
        await consumer.close()
        guard let found else {
            throw ConsoleError(
                404, "there is no record at offset \(offset) of \(id)",
                remedy: "Retention or compaction may have deleted it.")
        }
        return found.json
    }

    // MARK: Following

    private func follow(_ call: ConsoleCall) async throws -> EventSource {
        let filter = try RecordFilter(call.query["filter"] ?? "")
        let chosen: Int32? = try call.query.number("partition", in: 0...Int32.max)
        let partitions = try await self.partitions(of: call.name("topic"), chosen)
        async let firsts = offsets(partitions, .earliest)
        let ends = try await offsets(partitions, .latest)
        let starts = try await firsts.merging(ends) { max($0, $1 - Self.overlap) }
        let follower = RecordFollower(
            clients: clients, starts: starts, filter: filter, formats: try await formats(call))
        return EventSource { try await follower.run($0) }
    }

    // MARK: Producing

    private func produce(_ call: ConsoleCall) async throws -> JSONValue {
        let body = call.body
        var record = ProducerRecord(
            topic: call.name("topic"), partition: try body.optionalNumber("partition"),
            key: try body.bytes("key"), value: try body.bytes("value"),
            timestamp: try body.optionalNumber("timestamp"))
        for header in try body.rows("headers") {
            record.headers.append(
                RecordHeader(key: try header.text("key"), value: try header.bytes("value")))
        }
        let position = try await clients.send(record)
        await snapshots.forget()
        return .object([
            "partition": .integer(position.partition),
            "offset": .integer(position.offset?.rawValue),
            "timestamp": .integer(position.timestamp),
        ])
    }
}

/// The start position of a search.
private struct SearchStart {
    enum Position {
        /// Searches backward from the newest record.
        case newest
        case oldest
        case offset(Int64)
        /// Milliseconds since the epoch.
        case time(Int64)
    }
    let position: Position
    /// The partition to search; nil for all partitions.
    let partition: Int32?

    var isBackward: Bool { if case .newest = position { true } else { false } }

    init(_ body: BodyFields) throws(ConsoleError) {
        partition = try body.optionalNumber("partition")
        switch try body.optionalText("from") ?? "newest" {
        case "newest": position = .newest
        case "oldest": position = .oldest
        case "offset": position = .offset(try body.number("at"))
        case "time": position = .time(try body.number("at"))
        case let other:
            throw ConsoleError(400, "from must be newest, oldest, offset or time, got '\(other)'")
        }
    }
}
