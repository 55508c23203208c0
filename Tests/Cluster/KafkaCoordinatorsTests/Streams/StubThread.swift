import KafkaProtocol
import KafkaWire

@testable import KafkaCoordinators

/// A stream thread that follows KIP-1071: it revokes tasks before it reports them as released.
struct StubThread {
    let id: String
    let process: String
    var instanceID: String?
    var topology = Self.counting()
    var epoch: Int32 = 0
    /// The tasks that the thread runs.
    var owned = StreamsTasks()
    private(set) var statuses: [StreamsStatus] = []
    private var lastReported: StreamsTasks?
    private var endpointEpoch: Int32 = 0

    init(_ id: String, process: String? = nil) {
        self.id = id
        self.process = process ?? id
    }

    /// Returns a topology that reads `words`, repartitions between two subtopologies and keeps
    /// counts in the second.
    static func counting(_ between: Int32 = 0) -> StreamsGroupHeartbeatRequest.Topology {
        .init(
            epoch: 0,
            subtopologies: [
                .init(
                    subtopologyID: "0", sourceTopics: ["words"],
                    repartitionSinkTopics: ["app-counts-repartition"]),
                .init(
                    subtopologyID: "1",
                    stateChangelogTopics: [
                        .init(
                            name: "app-counts-changelog",
                            topicConfigs: [.init(key: "cleanup.policy", value: "compact")])
                    ],
                    repartitionSourceTopics: [
                        .init(name: "app-counts-repartition", partitions: between)
                    ]),
            ])
    }

    func request() -> StreamsGroupHeartbeatRequest {
        var request = StreamsGroupHeartbeatRequest(
            groupID: "g", memberID: id, memberEpoch: epoch, endpointInformationEpoch: endpointEpoch,
            instanceID: instanceID)
        if epoch == 0 {
            request.rebalanceTimeoutMs = 60_000
            request.topology = topology
            request.processID = process
            request.activeTasks = []
            request.standbyTasks = []
            request.warmupTasks = []
        } else if lastReported != owned {
            request.activeTasks = owned.active.lists()
            request.standbyTasks = owned.standby.lists()
            request.warmupTasks = owned.warmup.lists()
        }
        return request
    }

    /// Sends a heartbeat and applies the response immediately.
    @discardableResult
    mutating func beat(_ harness: GroupHarness) -> StreamsGroupHeartbeatResponse {
        let request = request()
        let response = harness.heartbeat(request)
        statuses = (response.status ?? []).compactMap { StreamsStatus(rawValue: $0.statusCode) }
        guard response.errorCode == KafkaError.none.rawValue else {
            epoch = 0
            owned = StreamsTasks()
            lastReported = nil
            return response
        }
        if epoch == 0 { owned = StreamsTasks() }
        if request.activeTasks != nil { lastReported = owned }
        epoch = response.memberEpoch
        endpointEpoch = response.endpointInformationEpoch
        if let active = response.activeTasks {
            owned = StreamsTasks(
                active: Set(active), standby: Set(response.standbyTasks ?? []),
                warmup: Set(response.warmupTasks ?? []))
        }
        return response
    }

    mutating func leave(_ harness: GroupHarness) {
        _ = harness.heartbeat(
            StreamsGroupHeartbeatRequest(groupID: "g", memberID: id, memberEpoch: -1))
        epoch = 0
        owned = StreamsTasks()
        lastReported = nil
    }
}

extension GroupHarness {
    func heartbeat(_ request: StreamsGroupHeartbeatRequest) -> StreamsGroupHeartbeatResponse {
        let client = GroupClient(clientID: "client", host: "/127.0.0.1", apiVersion: 1)
        return run { machine, caller in
            machine.streamsHeartbeat(request, from: client, caller, self.now)
        } ?? .init()
    }

    func describeStreams() -> StreamsGroupDescribeResponse.DescribedGroup? {
        let response: StreamsGroupDescribeResponse? = run { $0.describeStreamsGroup("g", $1) }
        return response?.groups.first
    }
}
