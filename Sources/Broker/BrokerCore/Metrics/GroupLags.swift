import BrokerMetrics
import Coordinators
import KafkaProtocol
import KafkaRecords
public import KafkaWire
import LogStorage
import Replication

/// A group that this node coordinates, and how far it is behind.
public struct GroupLag: Sendable {
    struct Position: Sendable {
        var partition: TopicPartition
        var offset: Int64
        /// Records between the committed offset and the high watermark.
        var lag: Int64
        /// Milliseconds since the first of them was written.
        var lagMs: Int64
    }
    var groupID: String
    var state: String
    var memberCount: Int
    var positions: [Position]
}

/// Watches how far groups are behind, in records and in time, while somebody wants to know.
///
/// `look` is called about once a second: it notes where the logs end that groups read, so that the
/// lag in time does not hang on producers' clocks. What was written before the first look is found
/// in the log by the timestamps of its records. A partition that another broker leads is asked for
/// there; of what was written before the first look it is only known that it is older.
///
/// Runs on an I/O thread; not for several threads at once.
public final class GroupLags {
    private var timelines: [TopicPartition: OffsetTimeline] = [:]
    /// Write times that were read from logs, by offset.
    private var readTimes: [TopicPartition: [Int64: Int64]] = [:]
    private static let readTimesLimit = 64

    public init() {}

    /// Partitions to ask another broker for.
    public struct Question: Sendable {
        public let broker: BrokerID
        let partitions: [TopicPartition]
    }

    /// Notes where the logs end that groups read; what other brokers have to be asked for.
    public func look(_ view: BrokerView, now: ClockReading) -> [Question] {
        var watched = Set<TopicPartition>()
        for group in view.groupMeasures() { watched.formUnion(group.positions.map(\.partition)) }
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
    }

    /// Takes in where a log ends.
    public func note(_ partition: TopicPartition, end: Int64, now: ClockReading) {
        timelines[partition, default: OffsetTimeline()].note(end: end, wallMs: now.wallMs)
    }

    /// When consumers could read an offset first, in milliseconds since 1970; `nil` when nobody
    /// watched the log then.
    public func readableSince(_ offset: Int64, in partition: TopicPartition) -> Int64? {
        timelines[partition]?.writeTime(of: offset)
    }

    /// The groups that this node coordinates, in order of their ids.
    public func lags(_ view: BrokerView, now: ClockReading) -> [GroupLag] {
        view.groupMeasures().map { group in
            GroupLag(
                groupID: group.groupID, state: group.state, memberCount: group.memberCount,
                positions: group.positions.map { position(of: $0, view, now) })
        }
    }

    private func position(
        of committed: GroupMeasures.Position, _ view: BrokerView, _ now: ClockReading
    ) -> GroupLag.Position {
        let partition = committed.partition
        var position = GroupLag.Position(
            partition: partition, offset: committed.offset, lag: 0, lagMs: 0)
        let local = view.localEnd(of: partition)
        if let local { note(partition, end: local, now: now) }
        guard let timeline = timelines[partition], let end = timeline.end, end > committed.offset
        else { return position }
        position.lag = end - committed.offset
        let written =
            timeline.writeTime(of: committed.offset)
            ?? readTime(of: committed.offset, in: partition, view) ?? timeline.begin
        position.lagMs = max(0, now.wallMs - (written ?? now.wallMs))
        return position
    }

    /// When a record was written, by its batch's own timestamp.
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
    /// The groups of all shards that are active here.
    func groupMeasures() -> [GroupMeasures] {
        coordinators.groups.sorted { $0.key < $1.key }
            .flatMap { $0.value.read { $0.measures() } ?? [] }
            .sorted { $0.groupID < $1.groupID }
    }

    private func cell(of partition: TopicPartition) -> PartitionCell? {
        topic(named: partition.topic)?[partition.partition]
    }

    /// How far consumers can read a partition of this node; `nil` where it has none in service.
    fileprivate func localEnd(of partition: TopicPartition) -> Int64? {
        cell(of: partition)?.locked {
            $0.currentEpoch == nil ? nil : $0.highWatermark.rawValue
        }
    }

    /// The timestamp of the batch that holds `offset`, or the next one there is.
    fileprivate func localTimestamp(at offset: Offset, in partition: TopicPartition) -> Int64? {
        guard let cell = cell(of: partition) else { return nil }
        do {
            let read = try cell.lookUp { replica throws(LogError) in
                try replica.log.read(
                    from: max(offset, replica.log.logStartOffset), maxBytes: 1,
                    upTo: replica.highWatermark, atLeastOneBatch: true)
            }
            return try read.slice?.firstTimestamp()
        } catch {
            // Truncated meanwhile, or a disk that fails: whoever serves the partition says so.
            return nil
        }
    }
}

extension FileSlice {
    /// The timestamp of the first record, by its batch's header; `nil` when it has none.
    fileprivate func firstTimestamp() throws -> Int64? {
        let bytes = try file.readBytes(
            at: position, count: min(count, RecordBatchHeader.byteCount))
        // Bytes have no padding.
        let header = try unsafe RecordBatchHeader(bytes.span.bytes, at: 0)
        return header.baseTimestamp >= 0 ? header.baseTimestamp : nil
    }
}

extension BrokerLoop {
    /// The timestamp by which ListOffsets names the end of a log.
    private static var latestOffset: Int64 { -1 }

    /// Asks another broker where logs end that it leads; `then` gets those it tells of.
    public func ask(
        _ question: GroupLags.Question, now: ClockReading,
        then: @escaping ([TopicPartition: Int64], ClockReading) -> Void
    ) {
        guard let endpoint = view.endpoint(of: question.broker) else { return }
        let topics = Dictionary(grouping: question.partitions, by: \.topic).sorted {
            $0.key < $1.key
        }
        let request = ListOffsetsRequest(
            replicaID: -1,
            topics: topics.map { topic, partitions in
                .init(
                    name: topic,
                    partitions: partitions.map {
                        .init(partitionIndex: $0.partition, timestamp: Self.latestOffset)
                    })
            })
        ask(question.broker, at: endpoint, request, timeoutMs: view.requestTimeoutMs) {
            outcome, now in
            // Who is away is asked again in a second.
            guard case .success(let response) = outcome.decoded(ListOffsetsResponse.self) else {
                return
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
