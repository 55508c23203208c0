import ClientCore
import Dispatch
import KafkaText
import KafkaWire
import MartletClient
import Synchronization
import ToolSupport

/// The group member of `verifiable-consumer`.
///
/// Rebalance events are printed between batches, as Java's consumer delivers them inside `poll`. A
/// partition's records and commits therefore always appear between its assignment and revocation.
final class VerifiableMember: Sendable {
    private struct State {
        /// Events that have not been printed, with the handlers that wait for that.
        var pending: [(RebalanceEvent, CheckedContinuation<Void, Never>)] = []
        var isClosing = false
    }

    private let consumer: Consumer
    private let events: EventPrinter
    private let printsRecords: Bool
    private let commits: Bool
    private let state = Mutex(State())

    /// - Parameter commits: whether to commit after each batch.
    init(_ consumer: Consumer, _ events: EventPrinter, printsRecords: Bool, commits: Bool) {
        self.consumer = consumer
        self.events = events
        self.printsRecords = printsRecords
        self.commits = commits
    }

    /// Consumes `count` records, or fewer if the process is interrupted.
    func consume(_ topic: String, count: Int) throws {
        events.print("startup_complete")
        try consumer.subscribe(to: [topic]) { await self.handle($0) }
        var remaining = count
        var last: ConsumerRecord?
        while remaining > 0, !Interruption.isRequested {
            printRebalances()
            let batch = try blocking { try await self.consumer.poll(timeout: .milliseconds(100)) }
            guard let batch else { continue }
            last = batch.records.prefix(remaining).last
            remaining -= try process(batch, limit: remaining)
        }
        // An automatic commit would omit the last batch.
        if let last { try consumer.seek(after: ConsumedInput(after: last)) }
        if Interruption.isRequested { events.print("shutdown_requested") }
    }

    /// Leaves the group, waiting for at most `timeout` milliseconds.
    func close(timeout: Int) {
        state.withLock { $0.isClosing = true }
        printRebalances()
        let closed = DispatchSemaphore(value: 0)
        Task.detached {
            await self.consumer.close()
            closed.signal()
        }
        _ = closed.wait(timeout: .now() + .milliseconds(timeout))
        events.print("shutdown_complete")
    }

    private func handle(_ event: RebalanceEvent) async {
        await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
            let isClosing = state.withLock { state in
                state.pending.append((event, continuation))
                return state.isClosing
            }
            if isClosing { printRebalances() } else { consumer.interrupt() }
        }
    }

    private func printRebalances() {
        let pending = state.withLock { state in
            defer { state.pending = [] }
            return state.pending
        }
        for (event, continuation) in pending {
            switch event {
            case .assigned(let partitions):
                events.print("partitions_assigned", [("partitions", Self.json(partitions))])
            case .revoked(let partitions), .lost(let partitions):
                events.print("partitions_revoked", [("partitions", Self.json(partitions))])
            }
            continuation.resume()
        }
    }

    /// Prints and commits at most `limit` records, and returns their number.
    private func process(_ batch: ConsumerBatch, limit: Int) throws -> Int {
        let records = batch.records.prefix(limit)
        guard let first = records.first, let last = records.last else { return 0 }
        let partition = Self.fields(batch.partition)
        for record in records where printsRecords {
            let content: [(String, JSONValue)] = [
                ("key", Self.json(record.key)), ("value", Self.json(record.value)),
            ]
            events.print(
                "record_data", content + partition + [("offset", .integer(record.offset.rawValue))])
        }
        let range: [(String, JSONValue)] = [
            ("count", .integer(records.count)), ("minOffset", .integer(first.offset.rawValue)),
            ("maxOffset", .integer(last.offset.rawValue)),
        ]
        events.print(
            "records_consumed",
            [
                ("count", .integer(batch.records.count)),
                ("partitions", .array([.object(JSONObject(partition + range))])),
            ])
        if commits { try commit(last.offset + 1, of: batch.partition) }
        return records.count
    }

    /// Commits and prints the result. Throws only if another member has taken this instance ID.
    private func commit(_ offset: Offset, of partition: TopicPartition) throws {
        let committed = Self.fields(partition) + [("offset", .integer(offset.rawValue))]
        var fields: [(String, JSONValue)] = [("offsets", .array([.object(JSONObject(committed))]))]
        do throws(ClientError) {
            try blocking { () async throws(ClientError) in
                try await self.consumer.commit([partition: CommittedOffset(offset)])
            }
            fields.append(("success", true))
        } catch {
            if error.kafkaError == .fencedInstanceID { throw error }
            fields += [("error", .string(error.cause)), ("success", false)]
        }
        events.print("offsets_committed", fields)
    }

    /// Returns the members that name a partition in an event.
    static func fields(_ partition: TopicPartition) -> [(String, JSONValue)] {
        [("topic", .string(partition.topic)), ("partition", .integer(partition.partition))]
    }

    private static func json(_ partitions: [TopicPartition]) -> JSONValue {
        .array(partitions.sorted().map { .object(JSONObject(fields($0))) })
    }

    /// Returns a key or value as a JSON string.
    static func json(_ bytes: [UInt8]?) -> JSONValue {
        .stringOrNull(bytes.map { String(decoding: $0, as: UTF8.self) })
    }
}
