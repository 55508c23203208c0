import ConsoleCore
import KafkaText
import MartletClient
import SharedFetching
import Synchronization

/// Streams a topic's records as they are produced.
struct RecordFollower: Sendable {
    /// The maximum number of concurrent live record streams, each of which has its own consumer.
    static let maxCount = 300
    /// The number of live record streams that are open.
    static let count = Atomic(0)

    /// The maximum number of records per event. The newest are sent; the rest are only counted.
    private static let shown = 50
    /// The minimum interval between events, so that a browser keeps up with any topic.
    private static let pace = Duration.milliseconds(250)
    private static let heartbeat = Duration.seconds(10)
    private static let bufferBytes = 1 << 20

    let clients: ClusterClients
    /// The start offset of each partition.
    let starts: [TopicPartition: Int64]
    let filter: RecordFilter
    let formats: RecordFormats

    func run(_ send: (JSONValue?) async throws -> Void) async throws {
        guard Self.count.add(1, ordering: .relaxed).newValue <= Self.maxCount else {
            Self.count.subtract(1, ordering: .relaxed)
            throw ConsoleError(
                503, "the limit of \(Self.maxCount) live record streams has been reached",
                remedy: "Try again later.")
        }
        defer { Self.count.subtract(1, ordering: .relaxed) }
        let consumer = SharingConsumer(
            try clients.consumer(bufferBytes: Self.bufferBytes, follows: true), clients.fetch)
        do {
            try consumer.assign(from: starts.mapValues { Offset($0) })
            try await follow(consumer, send)
        } catch {
            await consumer.close()
            throw error
        }
        await consumer.close()
    }

    private func follow(
        _ consumer: SharingConsumer, _ send: (JSONValue?) async throws -> Void
    ) async throws {
        var waiting: [DisplayedRecord] = []
        var skipped = 0
        var lastSent = ContinuousClock.now
        // Notify the browser that it is connected.
        try await send(nil)
        while !Task.isCancelled {
            let pause = waiting.isEmpty ? Self.heartbeat : Self.pace
            let left = lastSent + pause - .now
            if left > .zero, let batch = try await consumer.poll(timeout: left) {
                let found = batch.records.filter { formats.record($0, matches: filter) }
                waiting += found.suffix(Self.shown).map {
                    DisplayedRecord($0, limit: RecordScan.shownBytes, formats)
                }
                skipped += max(0, found.count - Self.shown)
                let surplus = max(0, waiting.count - Self.shown)
                waiting.removeFirst(surplus)
                skipped += surplus
                continue
            }
            try Task.checkCancellation()
            guard !waiting.isEmpty else {
                try await send(nil)
                lastSent = .now
                continue
            }
            try await send(
                .object(["rows": .array(waiting.map(\.json)), "skipped": .integer(skipped)]))
            waiting = []
            skipped = 0
            lastSent = .now
        }
    }
}
