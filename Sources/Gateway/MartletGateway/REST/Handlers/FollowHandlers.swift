import ClientCore
import Hummingbird
import KafkaText
import KafkaWire
import MartletClient
import NIOCore
import RESTCore
import SharedFetching

/// The endpoint that streams a topic as server-sent events.
extension RESTService {
    /// The idle time after which a keep-alive comment is sent.
    private static let keepAliveInterval = Duration.seconds(15)
    /// The size in bytes of one write. Reading pauses until the browser accepts it.
    private static let chunkSize = 64 << 10

    func follow(_ call: Call) async throws -> RESTResponse {
        let only = try call.request.option("partition").map { text throws(RESTError) in
            guard let number = Int32(text) else {
                throw RESTError(400, "partition must be an integer")
            }
            return number
        }
        let start = try FollowStart(
            call.request.option("from"),
            lastEvent: call.http.headers.first { $0.name.canonicalName == "last-event-id" }?.value,
            hasPartition: only != nil)
        let name = call.request.name("topic")
        let admin = try call.admin()
        let topic = try await known(name, admin)
        try await call.clients.check(.read(UTF8Key(name)))
        var partitions = topic.partitions.map(\.partition)
        if let only {
            guard partitions.contains(only) else {
                throw RESTError.partitionNotFound(only, of: name)
            }
            partitions = [only]
        }
        let positions = try await positions(
            start, partitions.map { TopicPartition(topic: name, partition: $0) }, admin)
        let settings: ConsumerSettings = try access.settings(for: call.clients.login) {
            $0.bufferBytes = 256 << 10
            $0.fetchMaxBytes = 256 << 10
            $0.partitionMaxBytes = 64 << 10
            // If the requested offset has been deleted, resume at the earliest remaining record.
            $0.offsetReset = .earliest
            // A reader must not create its topic again after a deletion.
            $0.network.createsTopics = false
        }
        let log = log
        let hidesSecrets = self.settings.isReadOnly
        let fetch = call.clients.fetch
        let body = ResponseBody { writer in
            let consumer = SharingConsumer(try Consumer(settings, logger: log), fetch)
            do {
                try consumer.assign(from: positions)
                try await Self.follow(consumer, positions, hidesSecrets: hidesSecrets, &writer)
            } catch {
                await consumer.close()
                throw error
            }
            await consumer.close()
            try await writer.finish(nil)
        }
        let events = body.ending(whenRejected: call.clients.authentication) { error in
            var bytes: [UInt8] = []
            RecordEvent.append(error, to: &bytes)
            return bytes
        }
        return RESTResponse(body: .stream(events), contentType: "text/event-stream")
    }

    private static func follow(
        _ consumer: SharingConsumer, _ positions: [TopicPartition: Offset], hidesSecrets: Bool,
        _ writer: inout any ResponseBodyWriter
    ) async throws {
        var events = RecordEvent(
            positions: Dictionary(
                positions.map { ($0.key.partition, $0.value.rawValue) }, uniquingKeysWith: { $1 }))
        try await writer.write(ByteBuffer(string: ": following\n\n"))
        while !Task.isCancelled {
            let batch: ConsumerBatch?
            do throws(ClientError) {
                batch = try await consumer.poll(timeout: keepAliveInterval)
            } catch {
                var bytes: [UInt8] = []
                RecordEvent.append(RESTError(error), to: &bytes)
                return try await writer.write(ByteBuffer(bytes: bytes))
            }
            guard let batch else {
                try await writer.write(ByteBuffer(string: ":\n\n"))
                continue
            }
            var bytes: [UInt8] = []
            for record in batch.records {
                let hidden =
                    hidesSecrets
                    ? ConnectSecrets.hiddenValue(key: record.key, value: record.value) : nil
                events.append(
                    partition: record.partition, offset: record.offset.rawValue,
                    timestamp: record.timestamp, key: record.key, value: hidden ?? record.value,
                    headers: record.headers.map { ($0.key, $0.value) }, to: &bytes)
                guard bytes.count >= chunkSize else { continue }
                try await writer.write(ByteBuffer(bytes: bytes))
                bytes = []
            }
            if !bytes.isEmpty { try await writer.write(ByteBuffer(bytes: bytes)) }
        }
    }

    /// Returns the start offset of each partition.
    private func positions(
        _ start: FollowStart, _ partitions: [TopicPartition], _ admin: Admin
    ) async throws -> [TopicPartition: Offset] {
        var specs = Dictionary(
            partitions.map { ($0, OffsetSpec.latest) }, uniquingKeysWith: { $1 })
        var positions: [TopicPartition: Offset] = [:]
        for id in partitions {
            switch start {
            case .earliest: specs[id] = .earliest
            case .latest: break
            case .time(let time): specs[id] = .timestamp(time)
            case .offset(let offset): positions[id] = Offset(offset)
            case .positions(let known): positions[id] = known[id.partition].map { Offset($0) }
            }
        }
        for id in positions.keys { specs[id] = nil }
        guard !specs.isEmpty else { return positions }
        var late: [TopicPartition: OffsetSpec] = [:]
        for (id, found) in try await admin.listOffsets(specs) {
            if let offset = try found.get().offset {
                positions[id] = offset
            } else {
                late[id] = .latest
            }
        }
        guard !late.isEmpty else { return positions }
        // These partitions have no record at or after the requested time.
        for (id, found) in try await admin.listOffsets(late) {
            positions[id] = try found.get().offset ?? Offset(0)
        }
        return positions
    }
}
