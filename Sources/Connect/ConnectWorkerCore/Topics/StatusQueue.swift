import KafkaText

/// The status records that a worker has yet to write, oldest first.
///
/// Only one batch is in flight at a time. A record whose write failed is repeated, unless a later
/// record has its key, so the last record of a key is always the one that stays in the topic.
package struct StatusQueue: Sendable {
    /// The maximum size of a trace in bytes. With JSON's escapes, the record still fits into
    /// Kafka's default `max.request.size`.
    package static let maxTraceBytes = 128 << 10

    private var waiting: [StatusRecord] = []
    private var failed: [StatusRecord] = []

    package init() {}

    /// Queues a record. A longer trace than `maxTraceBytes` is truncated.
    package mutating func add(_ record: StatusRecord) {
        guard var status = record.status, let trace = status.status.trace,
            trace.utf8.count > Self.maxTraceBytes
        else { return waiting.append(record) }
        status.status.trace = String(decoding: trace.utf8.prefix(Self.maxTraceBytes), as: UTF8.self)
        switch record {
        case .connector(let name, _): waiting.append(.connector(name, status))
        case .task(let id, _): waiting.append(.task(id, status))
        case .topic: waiting.append(record)
        }
    }

    /// Removes and returns the next batch. After a failure, it has only the last record of each
    /// key, and only if that is still true.
    package mutating func take(where isCurrent: (StatusRecord) -> Bool) -> [StatusRecord] {
        defer { self = StatusQueue() }
        guard !failed.isEmpty else { return waiting }
        return Self.lastOfEachKey(failed + waiting) { $0 }.filter(isCurrent)
    }

    /// Records the outcome of each record of the batch that `take` has returned.
    package mutating func finish(_ outcomes: [(record: StatusRecord, isWritten: Bool)]) {
        failed = Self.lastOfEachKey(outcomes) { $0.record }.filter { !$0.isWritten }.map(\.record)
    }

    private static func lastOfEachKey<Item>(
        _ items: [Item], _ record: (Item) -> StatusRecord
    ) -> [Item] {
        var seen = UTF8Set()
        return items.reversed().filter { seen.insert(record($0).key).inserted }.reversed()
    }
}
