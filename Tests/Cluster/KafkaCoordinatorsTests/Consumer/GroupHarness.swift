import KafkaConfig
import KafkaProtocol
import KafkaRecords
import KafkaWire

@testable import KafkaCoordinators

/// Topic metadata for group tests.
struct StubMetadata: GroupMetadataSource {
    var version: Int64 = 0
    var groupVersion: Int16 = 1
    var streamsVersion: Int16 = 1
    var shareVersion: Int16 { 1 }
    private var topics: [String: (id: KafkaUUID, partitions: Int32)] = [:]
    private var changes = GroupTopicChanges(since: 0)
    var configs: [String: ConfigSet] = [:]
    var generations: [String: Int32] = [:]

    static func id(_ name: String) -> KafkaUUID {
        KafkaUUID(high: 1, low: name.utf8.reduce(0) { $0 << 8 | UInt64($1) })
    }

    /// Creates a topic, gives it more partitions, or deletes it (`nil`).
    mutating func set(_ name: String, _ partitions: Int32?, id: KafkaUUID? = nil) {
        version += 1
        changes.note(.init(topic: name, version: version, isCreation: topics[name] == nil))
        topics[name] = partitions.map { (id ?? Self.id(name), $0) }
    }

    var topicNames: [String] { topics.keys.sorted() }
    func topicChanges(since version: Int64) -> ArraySlice<GroupTopicChange>? {
        changes.since(version)
    }
    func topicID(of name: String) -> KafkaUUID? { topics[name]?.id }
    func topicName(of id: KafkaUUID) -> String? { topics.first { $0.value.id == id }?.key }
    func partitionCount(of topic: KafkaUUID) -> Int32? {
        topics.values.first { $0.id == topic }?.partitions
    }
    func racks(of topic: KafkaUUID, partition: Int32) -> [String] { [] }
    func groupConfigs(of group: String) -> ConfigSet { configs[group] ?? [:] }
    func linkGeneration(of topic: String) -> Int32? { generations[topic] }
}

/// An in-memory group shard whose writes commit immediately and whose clock advances only
/// explicitly.
final class GroupHarness {
    let shard = CoordinatorShard<GroupMachine>()
    var log = MemoryCoordinatorLog()
    var metadata = StubMetadata()
    var settings = GroupSettings()
    var nowMs: Int64 = 1_000_000
    private var machine = GroupMachine(random: MemberIDs(seed: 0))
    private var epoch: Int32 = 0
    private var nextRequest: UInt64 = 0
    private var answers: [UInt64: any KafkaMessage] = [:]
    /// The topics created for streams groups.
    private(set) var created: [String] = []
    /// The Initialize operations that share groups have requested.
    var initializations: [ShareStateOperation] = []

    init(_ topics: [String: Int32] = [:]) {
        for (name, partitions) in topics { metadata.set(name, partitions) }
        settings.consumer.assignmentIntervalMs = 0
        settings.streams.assignmentIntervalMs = 0
        settings.streamsTasks.initialDelayMs = 0
        log.highWatermark = Offset(1 << 60)
        activate()
    }

    var now: ClockReading { ClockReading(wallMs: nowMs, monotonicMs: nowMs) }

    private func activate() {
        epoch += 1
        _ = shard.beginLoading(LeaderEpoch(epoch))
        machine.environment = GroupEnvironment(settings: settings, metadata: metadata)
        _ = shard.finishLoading(LeaderEpoch(epoch), machine, &log, now: now)
    }

    /// Simulates a failover by rebuilding all state from the log.
    func reload() throws {
        machine = GroupMachine(random: MemberIDs(seed: UInt64(epoch)))
        var replay = CoordinatorReplay()
        let bytes = log.batches
        _ = try replay.replay(bytes.span.bytes, from: .zero, into: machine)
        activate()
    }

    /// Runs an operation. `answer(to:)` returns its response, immediately or later.
    func send(_ operation: (GroupMachine, Caller) -> Void) -> UInt64 {
        nextRequest += 1
        let request = nextRequest
        step { operation($0, Caller(loop: 0, request: request)) }
        return request
    }

    func step(_ operation: (GroupMachine) -> Void) {
        let output = shard.run(&log, now: now) { machine in
            machine.environment = GroupEnvironment(settings: settings, metadata: metadata)
            operation(machine)
        }
        for case (let caller, .response(let message)) in output.replies {
            answers[caller.request] = message
        }
        for case .createTopics(let topics, _) in output.commands {
            for topic in topics { metadata.set(topic.name, topic.numPartitions) }
            created += topics.map(\.name)
        }
        for case .initializeShareState(let operations) in output.commands {
            initializations += operations
        }
    }

    /// Removes and returns the response to a request, or `nil` if there is none yet.
    func answer<Answer: KafkaMessage>(to request: UInt64) -> Answer? {
        answers.removeValue(forKey: request) as? Answer
    }

    /// Runs an operation that responds immediately.
    func run<Answer: KafkaMessage>(_ operation: (GroupMachine, Caller) -> Void) -> Answer? {
        answer(to: send(operation))
    }

    /// Advances the clock, running timers as they become due.
    func advance(_ ms: Int64) {
        let end = nowMs + ms
        while let due = shard.nextDeadline, due <= end {
            nowMs = max(nowMs, due)
            step { $0.timersDue(now, expiryMs: now.wallMs) }
        }
        nowMs = end
    }

    func heartbeat(
        _ request: ConsumerGroupHeartbeatRequest, version: Int16 = 1
    ) -> ConsumerGroupHeartbeatResponse {
        let client = GroupClient(clientID: "client", host: "/127.0.0.1", apiVersion: version)
        return run { machine, caller in
            machine.consumerHeartbeat(request, from: client, caller, self.now)
        } ?? .init()
    }

    func describe(_ group: String) -> ConsumerGroupDescribeResponse.DescribedGroup? {
        let response: ConsumerGroupDescribeResponse? = run {
            $0.describeConsumerGroup(group, $1)
        }
        return response?.groups.first
    }

    /// The current state of the group "g".
    var machineGroup: Group? { machine.groups["g"] }

    /// Returns the records from `offset` onward, to check what an operation wrote.
    func records(from offset: Offset) throws -> [GroupRecord] {
        let collector = RecordCollector()
        var replay = CoordinatorReplay()
        let bytes = log.batches
        _ = try replay.replay(bytes.span.bytes, from: offset, into: collector)
        return collector.records
    }
}

/// Collects the records of a log.
private final class RecordCollector: CoordinatorMachine {
    var outbox = CoordinatorOutbox<GroupRecord, GroupCommand>()
    var records: [GroupRecord] = []
    func replay(_ record: GroupRecord, at offset: Offset, by writer: RecordWriter) {
        records.append(record)
    }
    func replay(_ marker: CoordinatorMarker) {}
    func loaded(_ now: ClockReading) {}
    func unload(_ error: KafkaError) {}
    func timersDue(_ now: ClockReading, expiryMs: Int64) {}
    var nextDeadline: Int64? { nil }
}

/// A consumer that follows KIP-848: it revokes partitions before it reports them as released.
struct StubConsumer {
    let group: String
    let id: String
    var instanceID: String?
    var topics: [String]? = ["t"]
    var regex: String?
    var epoch: Int32 = 0
    /// The partitions that the consumer reads.
    var owned: Set<TopicPartition> = []
    /// The target assignment, which takes effect after revocation.
    private var assigned: Set<TopicPartition>?
    private var lastReported: Set<TopicPartition>?
    /// Whether the last response was lost, so that the next request must be a full one.
    private var hasLostAnswer = false

    init(_ id: String, group: String = "g", topics: [String]? = ["t"]) {
        self.id = id
        self.group = group
        self.topics = topics
    }

    /// Returns the next heartbeat request, which is a full one when joining.
    func request() -> ConsumerGroupHeartbeatRequest {
        var request = ConsumerGroupHeartbeatRequest(
            groupID: group, memberID: id, memberEpoch: epoch, instanceID: instanceID)
        if epoch == 0 || hasLostAnswer {
            request.rebalanceTimeoutMs = 60_000
            request.subscribedTopicNames = topics
            request.subscribedTopicRegex = regex
            request.topicPartitions = []
        }
        if epoch > 0, hasLostAnswer || lastReported != owned {
            request.topicPartitions = Dictionary(grouping: owned, by: \.topic).map { name, all in
                .init(topicID: StubMetadata.id(name), partitions: all.map(\.partition))
            }
        }
        return request
    }

    /// Sends a heartbeat and applies the response immediately.
    @discardableResult
    mutating func beat(_ harness: GroupHarness) -> ConsumerGroupHeartbeatResponse {
        let request = request()
        let response = harness.heartbeat(request)
        take(response, harness.metadata, reported: request.topicPartitions != nil)
        settle()
        return response
    }

    mutating func take(
        _ response: ConsumerGroupHeartbeatResponse, _ metadata: StubMetadata, reported: Bool
    ) {
        hasLostAnswer = false
        switch KafkaError(rawValue: response.errorCode) {
        case KafkaError.none?: break
        case .fencedMemberEpoch?, .unknownMemberID?, .groupIDNotFound?:
            epoch = 0
            owned = []
            assigned = nil
            lastReported = nil
            return
        default: return
        }
        if epoch == 0 { owned = [] }
        if reported { lastReported = owned }
        epoch = response.memberEpoch
        if let assignment = response.assignment {
            assigned = Set(
                assignment.topicPartitions.flatMap { topic in
                    let name = metadata.topicName(of: topic.topicID) ?? "?"
                    return topic.partitions.map { TopicPartition(topic: name, partition: $0) }
                })
        }
    }

    mutating func loseResponse() { hasLostAnswer = true }

    /// Completes the revocation and adopts the target assignment.
    mutating func settle() {
        if let assigned { owned = assigned }
        assigned = nil
    }
}

/// Generates member ids that are the same in every run but differ after each failover.
private struct MemberIDs: RandomNumberGenerator, Sendable {
    private var state: UInt64

    init(seed: UInt64) { state = seed << 32 }

    mutating func next() -> UInt64 {
        state += 1
        return state &* 0x9E37_79B9_7F4A_7C15
    }
}
