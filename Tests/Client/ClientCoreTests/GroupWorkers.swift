import ClientCore
import KafkaProtocol
import KafkaWire

/// Group members other than consumers that share one set of connections. This file uses only the
/// `ClientCore` API that other targets of the package can see.
struct GroupWorkers: ClientMachine {
    enum Kind { case connect, streams }
    struct Tag {
        /// The index in `members`.
        var member: Int
        var call: GroupCall
    }
    typealias Member = GroupMember<Tag>
    typealias Output = Never

    /// The state of one member.
    struct Work {
        var peers: [Member.Peer] = []
        var assignment: [UInt8] = []
        var tasks: [Int32] = []
        var commits: [ClientError?] = []
        var offsets: [TopicPartition: CommittedOffset] = [:]
        var evictions = 0
        var failure: ClientError?
    }

    let kind: Kind
    var network: Network<Tag>
    var members: [Member]
    var work: [Work]
    var isLeaving = false
    private(set) var nextWake: ClientInstant?

    init(_ kind: Kind, count: Int = 1, bootstrap: [BrokerAddress]) {
        self.kind = kind
        var settings = NetworkSettings(bootstrap: bootstrap)
        settings.pushesMetrics = false
        network = Network(.admin, settings, seed: 1)
        members = (0..<count).map { index in
            GroupMember(
                .init(
                    groupID: "workers",
                    kind: kind == .connect ? .classic(type: "connect") : .coordinated,
                    sessionTimeout: .seconds(6), rebalanceTimeout: .seconds(9),
                    heartbeatInterval: .milliseconds(200)),
                tag: { Tag(member: index, call: $0) })
        }
        work = members.map { _ in Work() }
    }

    mutating func advance(now: ClientInstant) {
        repeat {
            network.advance(now: now)
            for completion in network.takeCompletions() {
                take(completion.tag.call, completion.tag.member, completion, now)
            }
            for index in members.indices where work[index].failure == nil {
                do throws(ClientError) { try act(index, now) } catch { work[index].failure = error }
            }
        } while !network.completions.isEmpty
        nextWake = members.reduce(network.nextWake(now: now)) {
            earlier($0, $1.nextWake(after: now))
        }
    }

    private mutating func act(_ index: Int, _ now: ClientInstant) throws(ClientError) {
        try members[index].sendOffsets(&network, now)
        guard !members[index].hasEnded else { return }
        switch kind {
        case .streams where isLeaving:
            members[index].leave(with: StreamsGroupHeartbeatRequest(), &network, now)
        case .streams: try beStreamsMember(index, now)
        case .connect where isLeaving: members[index].leave(&network, now)
        case .connect: try beConnectWorker(index, now)
        }
    }

    private mutating func beConnectWorker(_ index: Int, _ now: ClientInstant) throws(ClientError) {
        try members[index].sendHeartbeat(&network, now)
        guard members[index].isDue(now) else { return }
        if members[index].isStable, members[index].mustRejoin { members[index].rejoin() }
        switch members[index].state {
        case .out:
            guard let node = members[index].readyCoordinator(&network, now) else { return }
            let offers = [("compatible", [UInt8(1)]), ("sessioned", [2])]
            try members[index].join(
                offers.map { .init(name: $0.0, metadata: $0.1) }, at: node, &network, now)
        case .assigning(let generation):
            guard let node = members[index].readyCoordinator(&network, now) else { return }
            let shares = generation.peers.map { ($0.memberID, $0.metadata + $0.metadata) }
            try members[index].assign(shares, at: node, &network, now)
        default: break
        }
    }

    private mutating func beStreamsMember(_ index: Int, _ now: ClientInstant) throws(ClientError) {
        guard members[index].isHeartbeatDue(now),
            let node = members[index].readyCoordinator(&network, now)
        else { return }
        var request = StreamsGroupHeartbeatRequest()
        if members[index].sendsEverything {
            request.activeTasks = work[index].tasks.isEmpty ? [] : [task(work[index].tasks)]
            request.standbyTasks = []
            request.warmupTasks = []
        }
        if !members[index].isMember { request.topology = .init(epoch: 7) }
        let version = try network.servedVersion(of: .streamsGroupHeartbeat, node)
        members[index].sendHeartbeat(request, version: version, at: node, &network, now)
    }

    private func task(_ partitions: [Int32]) -> StreamsGroupHeartbeatRequest.TaskIDs {
        .init(subtopologyID: "0", partitions: partitions)
    }

    private mutating func take(
        _ call: GroupCall, _ index: Int, _ completion: Completion<Tag>, _ now: ClientInstant
    ) {
        do throws(Member.Failure) {
            if kind == .streams, call == .heartbeat {
                let answer = try members[index].takeHeartbeat(
                    of: StreamsGroupHeartbeatRequest.self, completion, &network, now)
                work[index].tasks = answer.activeTasks?.flatMap(\.partitions) ?? work[index].tasks
                return
            }
            switch try members[index].take(call, completion, &network, now) {
            case .began(let generation): work[index].peers = generation.peers
            case .assigned(let assignment): work[index].assignment = assignment
            case .committed(_, let error): work[index].commits.append(error)
            case .fetched(_, .success(let offsets)): work[index].offsets = offsets
            case .fetched(_, .failure(let error)): work[index].failure = error
            case nil: break
            }
        } catch {
            switch error {
            case .retrying: break
            case .evicted:
                work[index].evictions += 1
                work[index].tasks = []
                members[index].step()
            case .fatal(let error): work[index].failure = error
            }
        }
    }

    // MARK: Common state machine interface

    var telemetry: ClientTelemetry {
        get { network.telemetry }
        _modify { yield &network.telemetry }
    }
    mutating func handle(_ event: ConnectionEvent, now: ClientInstant) {
        network.handle(event, now: now)
    }
    mutating func takeEffects() -> [ConnectionEffect] { network.takeEffects() }
    mutating func takeOutputs() -> [Never] { [] }
    mutating func takeStatistics(now: ClientInstant, timestamp: Int64) -> ClientStatistics {
        network.takeStatistics()
    }
    mutating func metrics(now: ClientInstant) -> [ClientMetric] { network.metrics(now) }
}

// Mirrors the conformances in `StreamsCore`, whose members these workers stand in for.
extension StreamsGroupHeartbeatRequest: GroupHeartbeat {}
extension StreamsGroupHeartbeatResponse: GroupHeartbeatResponse {}
