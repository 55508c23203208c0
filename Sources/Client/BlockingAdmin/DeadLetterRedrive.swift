import MartletClient

/// Produces the originals of a share group's dead letters to their partitions again (ADR 63).
///
/// The position in the dead-letter topic is stored after each step, as the start offset of the
/// share group `martlet.redrive.GROUP`. An interrupted run therefore repeats at most one step.
/// The position passes a dead letter from which no record can be produced only on request.
package struct DeadLetterRedrive {
    /// The result of a run.
    package struct Outcome: Sendable {
        /// The number of records that were produced, or that a dry run would produce.
        package var redriven = 0
        /// The part of `redriven` that has only the key and value of its dead letter.
        package var withoutHeaders = 0
        /// The number of dead letters that were passed although no record could be produced.
        package var omitted = 0
        /// The dead letters without a record at which their partitions have stopped.
        package var blocked: [(partition: TopicPartition, offset: Int64)] = []
        /// Whether the run finished before its deadline.
        package var isComplete = true

        /// Describes the dead letters that are not redriven in full.
        package var warnings: [String] {
            let cause =
                "the original is deleted and was not copied, or is not in a partition of the group"
            let counts = [
                (withoutHeaders, "The original is deleted, so its headers are lost"),
                (omitted, "Nothing is produced, because \(cause)"),
            ].filter { $0.0 > 0 }.map { "\($1): \(Formatting.count($0, "dead letter"))." }
            return counts
                + blocked.map {
                    "Stopped at offset \($0.offset) of \($0.partition), because \(cause). Correct "
                        + "that, or omit such dead letters with --omit-missing."
                }
        }
    }

    /// The limits of one read: its span of offsets, its bytes and its duration.
    private static let stepOffsets: Int64 = 1000
    private static let stepBytes = 16 << 20
    private static let readTimeout = Duration.seconds(60)

    private let group: String
    private let admin: Admin
    private let reader: RangeReader
    /// `nil` in a dry run.
    private let producer: Producer?
    /// The group's partitions. A dead letter's headers cannot direct a record anywhere else.
    private let sources: Set<TopicPartition>
    private let omitsMissing: Bool
    private var outcome = Outcome()

    /// Redrives the dead letters that no earlier run has.
    ///
    /// - Parameters:
    ///   - executes: `false` for a dry run, which only counts.
    ///   - omitsMissing: whether to pass the dead letters from which no record can be produced.
    ///   - deadline: the time after which no further step starts.
    package static func run(
        group: String, _ admin: Admin, executes: Bool, omitsMissing: Bool,
        until deadline: ContinuousClock.Instant? = nil
    ) async throws(ClientError) -> Outcome {
        guard let topic = try await admin.deadLetterTopic(of: group) else {
            throw .broker(
                .invalidConfig,
                message: "Share group '\(group)' has no errors.deadletterqueue.topic.name.")
        }
        let sources = Set(try await admin.sharePartitions(of: group).keys)
        guard !sources.isEmpty else {
            throw .broker(
                .groupIDNotFound,
                message: "Share group '\(group)' has no partitions. Start a consumer first.")
        }
        var network = admin.network
        network.createsTopics = false
        var reading = ConsumerSettings(network: network)
        reading.offsetReset = .earliest
        reading.isolation = .readUncommitted
        reading.fetchMaxWait = .milliseconds(10)
        var writing = ProducerSettings(network: network)
        // An original may fit its topic's max.message.bytes only when it is compressed.
        writing.maxRequestSize = writing.bufferMemory
        writing.compression = .gzip
        let producer = executes ? try Producer(writing) : nil
        let consumer = try Consumer(reading)
        var redrive = DeadLetterRedrive(
            group: group, admin: admin, reader: RangeReader(consumer: consumer), producer: producer,
            sources: sources, omitsMissing: omitsMissing)
        var failure: ClientError?
        do throws(ClientError) {
            try await redrive.run(try await consumer.partitions(of: topic), until: deadline)
        } catch { failure = error }
        await consumer.close()
        await producer?.abandon()
        if let failure { throw failure }
        return redrive.outcome
    }

    private var positionGroup: String { "martlet.redrive.\(group)" }

    private mutating func run(
        _ partitions: [TopicPartition], until deadline: ContinuousClock.Instant?
    ) async throws(ClientError) {
        let positions = try await admin.listShareGroupOffsets(positionGroup, partitions)
        // The ends are fixed first, so that a record that fails again waits for the next run.
        var logs: [Range<Int64>] = []
        for id in partitions { logs.append(try await offsets(of: id)) }
        for (id, log) in zip(partitions, logs) {
            var next = max(log.lowerBound, positions[id]?.start.rawValue ?? 0)
            // A missing permission must fail the run before it produces a record.
            if next < log.upperBound { try await store(next, of: id) }
            while next < log.upperBound {
                if let deadline, deadline < .now {
                    outcome.isComplete = false
                    return
                }
                let (records, end) = try await read(id, next..<log.upperBound)
                let letters = records.compactMap { Letter($0, of: group) }
                let missing = omitsMissing ? nil : try await firstMissing(of: letters)
                next = missing ?? end
                try await redrive(letters.filter { $0.position < next })
                try await store(next, of: id)
                if let missing {
                    outcome.blocked.append((id, missing))
                    break
                }
            }
        }
    }

    /// Returns the position of the first dead letter from which no record can be produced.
    private func firstMissing(of letters: [Letter]) async throws(ClientError) -> Int64? {
        var positions: [Int64] = []
        let doubtful = letters.filter { $0.copy.value == nil || !sources.contains($0.source) }
        try await resolve(doubtful) { letter, record, _ in
            if record == nil { positions.append(letter.position) }
        }
        return positions.min()
    }

    private mutating func redrive(_ letters: [Letter]) async throws(ClientError) {
        var counts = outcome
        try await resolve(letters) { _, record, isOriginal throws(ClientError) in
            guard let record else {
                counts.omitted += 1
                return
            }
            try await producer?.enqueue(record)
            counts.redriven += 1
            if !isOriginal { counts.withoutHeaders += 1 }
        }
        try await producer?.flush()
        outcome = counts
    }

    /// Calls `body` with the record of each dead letter, if it has one, in the original order of
    /// each partition.
    private func resolve(
        _ letters: [Letter],
        _ body: (Letter, ProducerRecord?, _ isOriginal: Bool) async throws(ClientError) -> Void
    ) async throws(ClientError) {
        for (source, letters) in Dictionary(grouping: letters, by: \.source) {
            let isKnown = sources.contains(source)
            let log = isKnown ? try await offsets(of: source) : 0..<0
            var originals = [ConsumerRecord]()
            var end = log.lowerBound
            // A leader change can write a dead letter twice.
            let distinct = Dictionary(letters.map { ($0.offset, $0) }) { first, _ in first }
            for (offset, letter) in distinct.sorted(by: { $0.key < $1.key }) {
                if offset >= end, offset < log.upperBound {
                    (originals, end) = try await read(source, offset..<log.upperBound)
                }
                var record = letter.copy
                // A value that differs from the copy is from a topic that was created again.
                guard let original = originals.first(where: { $0.offset.rawValue == offset }),
                    record.value == nil || record.value == original.value
                else {
                    try await body(letter, isKnown && record.value != nil ? record : nil, false)
                    continue
                }
                record.key = original.key
                record.value = original.value
                record.headers = original.headers
                try await body(letter, record, true)
            }
        }
    }

    /// Returns one step's records from the start of `offsets`, and the offset after that step.
    private func read(
        _ id: TopicPartition, _ offsets: Range<Int64>
    ) async throws(ClientError) -> ([ConsumerRecord], Int64) {
        var end = min(offsets.upperBound, offsets.lowerBound + Self.stepOffsets)
        var records = [ConsumerRecord]()
        var bytes = 0
        try await reader.read([id: offsets.lowerBound..<end], until: .now + Self.readTimeout) {
            records.append($0)
            bytes += ($0.key?.count ?? 0) + ($0.value?.count ?? 0)
            for header in $0.headers { bytes += header.value?.count ?? 0 }
            if bytes >= Self.stepBytes { end = $0.offset.rawValue + 1 }
            return bytes < Self.stepBytes
        }
        return (records, end)
    }

    private func offsets(of id: TopicPartition) async throws(ClientError) -> Range<Int64> {
        guard let start = try await admin.listOffsets([id: .earliest])[id]?.get().offset,
            let end = try await admin.listOffsets([id: .latest])[id]?.get().offset
        else { throw .malformedResponse("the ListOffsets response has no offset for \(id)") }
        return min(start, end).rawValue..<end.rawValue
    }

    private func store(_ position: Int64, of id: TopicPartition) async throws(ClientError) {
        guard producer != nil else { return }
        try await admin.alterShareGroupOffsets(positionGroup, [id: Offset(position)])[id]?.get()
    }
}

/// A dead letter, with the origin that its headers state (KIP-1191).
private struct Letter {
    /// The offset in the dead-letter topic.
    let position: Int64
    let source: TopicPartition
    let offset: Int64
    /// The key and value that were copied from the original, if any.
    let copy: ProducerRecord

    /// Returns `nil` unless `record` is a dead letter of `group`.
    init?(_ record: ConsumerRecord, of group: String) {
        let headers = record.headers
        func header(_ name: String) -> String {
            let value = headers.last { $0.key == "__dlq.errors.\(name)" }?.value
            return String(decoding: value ?? [], as: UTF8.self)
        }
        guard header("group").utf8.elementsEqual(group.utf8),
            let partition = Int32(header("partition")), let offset = Int64(header("offset"))
        else { return nil }
        source = TopicPartition(topic: header("topic"), partition: partition)
        self.offset = offset
        position = record.offset.rawValue
        // In a compacted dead-letter topic, this key replaces a null key.
        let substitute = Array("\(source.topic):\(partition):\(offset)".utf8)
        copy = ProducerRecord(
            topic: source.topic, partition: partition,
            key: record.key == substitute ? nil : record.key, value: record.value)
    }
}

extension Admin {
    /// Returns the name of a share group's dead-letter topic, or `nil` if it has none.
    package func deadLetterTopic(of group: String) async throws(ClientError) -> String? {
        let key = "errors.deadletterqueue.topic.name"
        let resource = ConfigResource.group(group)
        let configs = try await describeConfigs([resource], names: [key])[resource]?.get()
        return configs?.first { $0.name == key && $0.value != "" }?.value
    }
}
