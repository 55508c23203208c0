import BrokerMetrics
import KafkaCoordinators
import KafkaProtocol
import KafkaRecords
import KafkaReplication
public import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// The lag of a group that this node coordinates.
public struct GroupLag: Sendable {
    struct Position: Sendable {
        var partition: TopicPartition
        var offset: Int64
        /// Records between the committed offset and the high watermark.
        var lag: Int64
        /// Milliseconds since the first of those records was written.
        var lagMs: Int64
    }
    var groupID: String
    var state: String
    var memberCount: Int
    var isShare = false
    var positions: [Position]
}

/// Tracks the lag of groups, in records and in time, while the values are in demand.
///
/// `look` is called about once a second and samples the end offsets of the logs that groups read,
/// so that the time lag does not depend on producers' clocks. For records written before the first
/// sample, the record timestamps in the log are used. End offsets of partitions that another broker
/// leads are requested from that broker; their earlier records are only known to be older than the
/// first sample.
///
/// Runs on an I/O thread. Not thread-safe.
public final class GroupLags {
    private var timelines: [TopicPartition: OffsetTimeline] = [:]
    /// Write times that were read from logs, by offset.
    private var readTimes: [TopicPartition: [Int64: Int64]] = [:]
    private static let readTimesLimit = 64

    public init() {}

    /// The partitions whose end offsets must be requested from another broker, or a share group
    /// whose progress must be requested from the share coordinators.
    public struct Question: Sendable {
        public let broker: BrokerID
        var partitions: [TopicPartition] = []
        var shareGroup: String?
    }

    /// Samples the end offsets of the local logs that groups read. Returns the queries to send to
    /// other brokers.
    public func look(_ view: BrokerView, now: ClockReading) -> [Question] {
        var watched = Set<TopicPartition>()
        let groups = view.groupMetrics()
        for group in groups { watched.formUnion(group.positions.map(\.partition)) }
        timelines = timelines.filter { watched.contains($0.key) }
        readTimes = readTimes.filter { watched.contains($0.key) }
        var elsewhere: [BrokerID: [TopicPartition]] = [:]
        for partition in watched {
            if let end = view.localEnd(of: partition) {
                note(partition, end: end, now: now)
            } else if let image = view.image.topics[partition.topic]?[partition.partition] {
                elsewhere[BrokerID(image.leader), default: []].append(partition)
            }
        }
        return elsewhere.sorted { $0.key < $1.key }
            .map { Question(broker: $0.key, partitions: $0.value.sorted()) }
            + groups.filter(\.isShare).map {
                Question(broker: view.settings.nodeID, shareGroup: $0.groupID)
            }
    }

    /// Whether the last `look` found a local log that a group reads.
    public var isTracking: Bool { !timelines.isEmpty }

    /// Records a log's end offset.
    public func note(_ partition: TopicPartition, end: Int64, now: ClockReading) {
        timelines[partition, default: OffsetTimeline()].note(end: end, wallMs: now.wallMs)
    }

    /// Returns when an offset first became readable by consumers, in milliseconds since 1970, or
    /// `nil` if the log was not being sampled then.
    public func readableSince(_ offset: Int64, in partition: TopicPartition) -> Int64? {
        timelines[partition]?.writeTime(of: offset)
    }

    /// Returns the lags of the groups that this node coordinates, ordered by group id.
    public func lags(_ view: BrokerView, now: ClockReading) -> [GroupLag] {
        view.groupMetrics().map { group in
            GroupLag(
                groupID: group.groupID, state: group.state, memberCount: group.memberCount,
                isShare: group.isShare,
                positions: group.positions.map { position(of: $0, view, now) })
        }
    }

    private func position(
        of committed: GroupMetrics.Position, _ view: BrokerView, _ now: ClockReading
    ) -> GroupLag.Position {
        let partition = committed.partition
        var position = GroupLag.Position(
            partition: partition, offset: committed.offset, lag: 0, lagMs: 0)
        let local = view.localEnd(of: partition)
        if let local { note(partition, end: local, now: now) }
        guard let timeline = timelines[partition], let end = timeline.end, end > committed.offset
        else { return position }
        position.lag = max(0, end - committed.offset - committed.finished)
        if position.lag == 0 { return position }
        let written =
            timeline.writeTime(of: committed.offset)
            ?? readTime(of: committed.offset, in: partition, view) ?? timeline.begin
        position.lagMs = max(0, now.wallMs - (written ?? now.wallMs))
        return position
    }

    /// Returns a record's write time according to its batch's timestamp.
    private func readTime(
        of offset: Int64, in partition: TopicPartition, _ view: BrokerView
    ) -> Int64? {
        if let known = readTimes[partition]?[offset] { return known }
        guard let time = view.localTimestamp(at: Offset(offset), in: partition) else { return nil }
        if readTimes[partition]?.count ?? 0 >= Self.readTimesLimit { readTimes[partition] = nil }
        readTimes[partition, default: [:]][offset] = time
        return time
    }
}

extension BrokerView {
    /// Returns the state and committed offsets of all groups that this node coordinates, by group
    /// id.
    func groupMetrics() -> [GroupMetrics] {
        coordinators.groups.sorted { $0.key < $1.key }
            .flatMap { $0.value.read { $0.measures() } ?? [] }
            .sorted { $0.groupID < $1.groupID }
    }

    private func cell(of partition: TopicPartition) -> PartitionCell? {
        topic(named: partition.topic)?[partition.partition]
    }

    /// Returns the high watermark of a local partition, or `nil` if this node has no replica in
    /// service.
    fileprivate func localEnd(of partition: TopicPartition) -> Int64? {
        cell(of: partition)?.locked {
            $0.currentEpoch == nil ? nil : $0.highWatermark.rawValue
        }
    }

    /// Returns the timestamp of the batch that contains `offset`, or of the next batch. For a
    /// remote offset, returns its segment's largest timestamp, or else the first local batch's.
    fileprivate func localTimestamp(at offset: Offset, in partition: TopicPartition) -> Int64? {
        guard let cell = cell(of: partition) else { return nil }
        let remote = cell.locked { replica -> Int64? in
            let offset = max(offset, replica.log.logStartOffset)
            guard offset < replica.log.localStartOffset, let catalog = cell.remote?.catalog,
                let index = catalog.segmentIndex(of: offset)
            else { return nil }
            return catalog.segments[index].maxTimestamp
        }
        if let remote, remote >= 0 { return remote }
        do {
            let read = try cell.lookUp { replica throws(LogError) in
                try replica.log.read(
                    from: max(offset, replica.log.localStartOffset), maxBytes: 1,
                    upTo: replica.highWatermark, atLeastOneBatch: true)
            }
            return try read.slice?.firstTimestamp()
        } catch {
            // The log was truncated concurrently or the disk is failing. The code that serves the
            // partition reports that.
            return nil
        }
    }
}

extension FileSlice {
    /// Returns the first record's timestamp from its batch header, or `nil` if it has none.
    fileprivate func firstTimestamp() throws -> Int64? {
        let bytes = try file.readBytes(
            at: position, count: min(count, RecordBatchHeader.byteCount))
        // Bytes have no padding.
        let header = try unsafe RecordBatchHeader(bytes.span.bytes, at: 0)
        return header.baseTimestamp >= 0 ? header.baseTimestamp : nil
    }
}

extension BrokerLoop {
    /// The ListOffsets sentinel timestamp for the latest offset.
    private static var latestOffset: Int64 { -1 }

    /// Sends a query for the lag metrics. `then` receives the end offsets that it returns, if any.
    public func ask(
        _ question: GroupLags.Question, now: ClockReading,
        then: @escaping ([TopicPartition: Int64], ClockReading) -> Void
    ) {
        if let group = question.shareGroup { return sampleShareGroup(group, now: now) }
        requestEndOffsets(of: question.partitions, from: question.broker, now: now, then: then)
    }

    /// Requests the end offsets of partitions from their leader. `then` receives the offsets that
    /// the leader returns, or none if it is unreachable.
    func requestEndOffsets(
        of partitions: [TopicPartition], from broker: BrokerID, now: ClockReading,
        then: @escaping ([TopicPartition: Int64], ClockReading) -> Void
    ) {
        guard let endpoint = view.endpoint(of: broker) else { return then([:], now) }
        let request = ListOffsetsRequest(
            replicaID: SpecialReplicaID.consumer,
            topics: partitions.byTopic.map { topic in
                .init(
                    name: topic.topic,
                    partitions: topic.partitions.map {
                        .init(partitionIndex: $0, timestamp: Self.latestOffset)
                    })
            })
        sendRequest(broker, at: endpoint, request, timeoutMs: view.requestTimeoutMs) {
            outcome, now in
            guard case .success(let response) = outcome.decoded(ListOffsetsResponse.self) else {
                return then([:], now)
            }
            var ends: [TopicPartition: Int64] = [:]
            for topic in response.topics {
                for partition in topic.partitions where partition.errorCode == 0 {
                    let name = TopicPartition(
                        topic: topic.name, partition: partition.partitionIndex)
                    ends[name] = partition.offset
                }
            }
            then(ends, now)
        }
    }
}
