package import ConnectCore
package import KafkaWire

/// Decides where the copying of one partition starts, and which offset syncs may be written
/// (ADR 79).
///
/// The partition is copied in passes. Each reads consecutive records of one source topic for one
/// remote topic, and starts only once all records of the previous pass are acknowledged.
///
/// Invariant: a sync is released only if every later source record that the remote partition has
/// is also there at a later offset. A pass may repeat records, so its syncs wait until it has
/// overtaken all earlier passes.
package struct PartitionCopy: Sendable {
    /// Why a pass does not simply continue the previous one.
    package enum Change: Sendable, Equatable {
        /// The new source topic is read from its start.
        case sourceRecreated
        /// The source partition is copied again from its start.
        case remoteRecreated
        /// The remote partition has lost acknowledged records, which are not copied again.
        case remoteTruncated
        /// The source cluster has another ID, and is assumed to have the same offsets.
        case sourceMigrated
    }

    /// The offsets of one record in both partitions.
    private typealias Pair = (upstream: Int64, downstream: Int64)

    /// What a pass must reach to have overtaken the earlier ones. Either is enough.
    private struct Backlog {
        /// The source's end offset when the pass started.
        let end: Int64
        /// The maximum number of records that are still to be repeated, if it is known.
        var records: Int64?
    }

    private struct Pass {
        let source: TopicIdentity?
        let remote: TopicIdentity?
        /// The fields of a source offset that name both topics.
        let fields: ConnectMap
        /// Nil once the pass has overtaken the earlier ones.
        var backlog: Backlog?
        var lastRead: Int64 = -1
        /// The acknowledged record with the highest source offset.
        var last: Pair?
    }

    /// The fields of a source offset. Kafka's workers read only the first.
    private enum Field {
        static let offset = "offset"
        static let source = "martlet.source.topic"
        static let remote = "martlet.remote.topic"
        static let upstream = "martlet.newest.upstream"
        static let downstream = "martlet.newest.downstream"
    }

    private let partition: TopicPartition
    private let maxLag: Int64
    /// The next offset to read; nil if `auto.offset.reset` chooses it.
    private var next: Int64?
    /// The topics that `next` refers to.
    private var source: TopicIdentity?
    private var remote: TopicIdentity?
    /// The last record that was known to be the newest in the remote partition.
    private var newest: Pair?
    /// The current or last pass.
    private var pass: Pass?
    private var unacknowledged = 0
    private var hasSeenTruncation = false
    /// Whether the stored offset does not name the topics that it now refers to.
    private var lacksIdentities = false
    private var writer: OffsetSyncWriter
    /// Whether the pass accepts more records.
    package private(set) var isReading = false

    /// - Parameter maxLag: `offset.lag.max`, in records.
    package init(_ partition: TopicPartition, maxLag: Int64) {
        self.partition = partition
        self.maxLag = maxLag
        writer = OffsetSyncWriter(maxLag: maxLag)
    }

    // MARK: Passes

    /// Stops the pass, and returns to a stored source offset. No record may be in flight.
    package mutating func resume(after stored: ConnectMap?) {
        isReading = false
        unacknowledged = 0
        next = stored?[Field.offset]?.integer.map { min($0, .max - 1) + 1 }
        source = stored?[Field.source]?.string.flatMap { TopicIdentity($0) } ?? source
        remote = stored?[Field.remote]?.string.flatMap { TopicIdentity($0) } ?? remote
        newest = nil
        // A user may have lowered the offset, and left the other fields.
        if let next, let upstream = stored?[Field.upstream]?.integer, upstream < next,
            let downstream = stored?[Field.downstream]?.integer, downstream >= 0
        {
            newest = (upstream, downstream)
        }
    }

    /// Whether a pass can start. Inspect the logs for `start` only after this is true.
    package var canStart: Bool { !isReading && unacknowledged == 0 }

    /// Returns whether an offset in this source log was stored, or a pass has found one.
    package func hasPosition(in log: PartitionLog) -> Bool {
        next != nil && !log.topic.replaces(source)
    }

    /// Returns whether the position refers to a remote topic that this log's topic has replaced.
    package func isReplaced(by remoteLog: PartitionLog) -> Bool { remoteLog.topic.replaces(remote) }

    /// Whether the pass has read records that are not acknowledged yet.
    package var hasRecordsInFlight: Bool { unacknowledged > 0 }

    /// Starts a pass. Returns its first offset, or nil if `auto.offset.reset` chooses it.
    package mutating func start(
        from sourceLog: PartitionLog, to remoteLog: PartitionLog
    ) -> (offset: Int64?, change: Change?) {
        precondition(canStart, "the previous pass has not ended")
        let change = change(sourceLog, remoteLog)
        let isRecreated = change == .sourceRecreated || change == .remoteRecreated
        if change != nil, change != .sourceMigrated { newest = nil }
        if isRecreated || next == nil {
            lacksIdentities = false
        } else if source != sourceLog.topic || remote != remoteLog.topic {
            lacksIdentities = true
        }
        if next == nil, !isRecreated, remoteLog.sharedEnd > 0 {
            next = remoteLog.sharedEnd
            lacksIdentities = true
        }
        hasSeenTruncation = false
        // After a recreation, the position changes only with the first record, because the
        // broker that reported the identity may have old metadata.
        if !isRecreated {
            source = sourceLog.topic
            remote = remoteLog.topic
        }
        if pass?.remote != remoteLog.topic { writer = OffsetSyncWriter(maxLag: maxLag) }
        var fields = ConnectMap()
        fields[Field.source] = sourceLog.topic.map { .string("\($0)") }
        fields[Field.remote] = remoteLog.topic.map { .string("\($0)") }
        let repeated = remoteLog.end == 0 ? 0 : newest.map { remoteLog.end - ($0.downstream + 1) }
        pass = Pass(
            source: sourceLog.topic, remote: remoteLog.topic, fields: fields,
            backlog: repeated == 0 ? nil : Backlog(end: sourceLog.end, records: repeated))
        isReading = true
        return (isRecreated ? max(sourceLog.start, remoteLog.sharedEnd) : next, change)
    }

    private func change(_ sourceLog: PartitionLog, _ remoteLog: PartitionLog) -> Change? {
        if sourceLog.topic.replaces(source) { return .sourceRecreated }
        if remoteLog.topic.replaces(remote) { return .remoteRecreated }
        let isShorter = newest.map { remoteLog.end <= $0.downstream } ?? false
        if isShorter || hasSeenTruncation { return .remoteTruncated }
        return next != nil && sourceLog.topic.differs(from: source) ? .sourceMigrated : nil
    }

    /// Ends the pass. The records in flight are still acknowledged.
    package mutating func stop() { isReading = false }

    /// Ends the pass unless these are still its topics.
    package mutating func verify(source: TopicIdentity?, remote: TopicIdentity?) {
        if pass?.source != source || pass?.remote != remote { stop() }
    }

    // MARK: Records

    /// Returns the source offset to store for each record of a batch. Returns nil if the pass has
    /// ended, and the batch must be dropped.
    ///
    /// - Parameter topicID: the topic that the batch was fetched from, if it is known.
    package mutating func read(_ offsets: [Int64], from topicID: KafkaUUID?) -> [ConnectMap]? {
        if let topicID, let expected = pass?.source, expected.topicID != topicID { stop() }
        guard isReading, let pass else { return nil }
        guard let first = offsets.first, let last = offsets.last else { return [] }
        guard first > pass.lastRead else {
            // The source partition was truncated, and reuses its offsets.
            next = first
            stop()
            return nil
        }
        self.pass?.lastRead = last
        next = last + 1
        source = pass.source
        remote = pass.remote
        unacknowledged += offsets.count
        lacksIdentities = false
        return sourceOffsets(offsets, of: pass)
    }

    /// Returns a source offset to store once without a record, if the stored one does not name the
    /// topics. The recreation of an idle topic would otherwise go unnoticed during a stop.
    package mutating func takeIdentifiedOffset() -> ConnectMap? {
        guard lacksIdentities, isReading, let pass, let next, next > 0 else { return nil }
        lacksIdentities = false
        return sourceOffsets([next - 1], of: pass).first
    }

    private func sourceOffsets(_ offsets: [Int64], of pass: Pass) -> [ConnectMap] {
        var fields = pass.fields
        fields[Field.upstream] = newest.map { .int64($0.upstream) }
        fields[Field.downstream] = newest.map { .int64($0.downstream) }
        return offsets.map { offset in
            ConnectMap(
                uniqueEntries: [.init(.string(Field.offset), .int64(offset))] + fields.entries)
        }
    }

    /// Records that the consumer has reset its position, because it was out of range.
    package mutating func move(to offset: Int64) { if isReading { next = offset } }

    /// Records the consumer's position, which also passes offsets that have no record.
    package mutating func reach(_ position: Int64) {
        guard isReading else { return }
        next = next ?? position
        guard unacknowledged == 0, let backlog = pass?.backlog, position >= backlog.end else {
            return
        }
        pass?.backlog = nil
        newest = pass?.last ?? newest
    }

    /// Records the outcome of a record that `read` has accepted.
    ///
    /// - Parameter downstream: its offset in the remote partition; nil if it has none.
    package mutating func acknowledge(_ upstream: Int64, at downstream: Int64?) {
        unacknowledged = max(0, unacknowledged - 1)
        guard let downstream, var pass else { return }
        if let last = pass.last, downstream <= last.downstream {
            hasSeenTruncation = true
            stop()
        }
        // A record that was sent again after an error may follow later ones.
        guard upstream > pass.last?.upstream ?? -1 else { return }
        pass.last = (upstream, downstream)
        if var backlog = pass.backlog {
            backlog.records = backlog.records.map { $0 - 1 }
            pass.backlog = backlog.records == 0 || upstream + 1 >= backlog.end ? nil : backlog
        }
        if pass.backlog == nil { newest = pass.last }
        self.pass = pass
        writer.add(upstream: upstream, downstream: downstream)
    }

    /// Returns the syncs to write, in order. Call it periodically: the sync of the last record
    /// follows once no record was acknowledged between two calls.
    ///
    /// - Parameter all: whether to include the last record in any case.
    package mutating func takeSyncs(all: Bool) -> [OffsetSync] {
        guard let pass, pass.backlog == nil else { return [] }
        return writer.take(all: all).map { run in
            var sync = OffsetSync(
                partition, upstream: run.upstreamEnd - 1, downstream: run.downstreamEnd - 1)
            sync.runLength = run.count
            sync.remote = pass.remote
            return sync
        }
    }
}
