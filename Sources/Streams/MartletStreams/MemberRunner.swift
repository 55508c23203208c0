import ClientCore
import KafkaWire
import Logging
import MartletClient
import StreamsCore
import Synchronization

/// Runs a worker's streams group member (`StreamsMember`) on an event loop, and buffers assignments
/// and other membership changes until the worker takes them.
final class MemberRunner: Sendable {
    /// Membership changes that the worker must handle.
    struct MembershipChanges {
        /// The target assignment; `nil` if unchanged.
        var target: MemberTasks?
        /// Whether the member was evicted and has lost its tasks.
        var isEvicted = false
        /// The members' query endpoints; `nil` if unchanged.
        var endpoints: [MemberEndpoint]?
        var failure: ClientError?

        /// Whether any member has been assigned a task.
        var showsTasks: Bool {
            target ?? MemberTasks() != MemberTasks()
                || endpoints?.contains { !$0.active.isEmpty } == true
        }
    }

    fileprivate enum Waiter {
        case commit(CheckedContinuation<ClientError?, Never>)
        case offsets(
            CheckedContinuation<Result<[TopicPartition: CommittedOffset], ClientError>, Never>)
        case left(CheckedContinuation<Void, Never>)
    }

    fileprivate struct State {
        var membershipChanges = MembershipChanges()
        var waiters: [UInt64: Waiter] = [:]
        var nextWaiter: UInt64 = 1
        var hasLeft = false
        var isAbandoned = false

        mutating func add(_ waiter: Waiter) -> UInt64 {
            defer { nextWaiter += 1 }
            waiters[nextWaiter] = waiter
            return nextWaiter
        }
    }

    fileprivate final class Box: Sendable {
        let state = Mutex(State())
    }

    private let box = Box()
    private let loop: ClientLoop<StreamsMember>

    init(
        _ topology: Topology, _ network: NetworkSettings, processID: String,
        endpoint: BrokerAddress?, _ log: Logger
    ) throws(ClientError) {
        let box = box
        loop = try ClientLoop(
            StreamsMember(
                topology, network, processID: processID, endpoint: endpoint,
                seed: .random(in: 0 ... .max)), kind: .admin, network: network, log: log
        ) { outputs in
            for output in outputs { box.take(output, log) }
        }
        // The member joins the group as soon as the loop first runs it.
        loop.enter { _, _ in ((), true) }
    }

    /// Returns and clears the membership changes since the last call.
    func takeChanges() -> MembershipChanges {
        box.state.withLock { state in
            defer { state.membershipChanges = MembershipChanges() }
            return state.membershipChanges
        }
    }

    /// Reports the tasks that the member currently owns.
    func own(_ tasks: MemberTasks) {
        loop.enter { member, _ in
            member.own(tasks)
            return ((), true)
        }
    }

    var groupMetadata: ConsumerGroupMetadata {
        loop.enter { member, _ in (member.groupMetadata, false) }
    }

    func commit(
        _ offsets: [TopicPartition: CommittedOffset], topicIDs: [TopicPartition: KafkaUUID]
    ) async throws(ClientError) {
        let error: ClientError? = await withCheckedContinuation { continuation in
            let id = box.state.withLock { $0.add(.commit(continuation)) }
            box.failWaitersIfAbandoned()
            loop.enter { member, now in
                member.commit(offsets, topicIDs: topicIDs, waiter: id, now: now)
                return ((), true)
            }
        }
        if let error { throw error }
    }

    func committed(
        _ partitions: [TopicPartition]
    ) async throws(ClientError) -> [TopicPartition: CommittedOffset] {
        let result = await withCheckedContinuation { continuation in
            let id = box.state.withLock { $0.add(.offsets(continuation)) }
            box.failWaitersIfAbandoned()
            loop.enter { member, now in
                member.fetchOffsets(of: partitions, waiter: id, now: now)
                return ((), true)
            }
        }
        return try result.get()
    }

    /// Leaves the group, so that its tasks are reassigned immediately, and closes the connections.
    func leave() async {
        await withCheckedContinuation { continuation in
            let isOver = box.state.withLock { state in
                if !state.hasLeft { _ = state.add(.left(continuation)) }
                return state.hasLeft
            }
            if isOver { return continuation.resume() }
            loop.enter { member, _ in
                member.leave()
                return ((), true)
            }
            // An unreachable coordinator removes the member when its session expires.
            loop.at(ClientLoop<StreamsMember>.now + .seconds(5)) { [box] in box.left() }
        }
        await loop.stop { member, now in member.shutDown(now: now) }
    }

    /// Fails all pending and later calls with `closed`. The coordinator removes the member when its
    /// session expires.
    func abandon() {
        box.state.withLock { $0.isAbandoned = true }
        box.left()
        box.failWaitersIfAbandoned()
    }
}

extension MemberRunner.Box {
    fileprivate func take(_ output: StreamsMember.Output, _ log: Logger) {
        switch output {
        case .assigned(let tasks): state.withLock { $0.membershipChanges.target = tasks }
        case .evicted:
            log.warning("evicted from the group; releasing all tasks and rejoining")
            state.withLock {
                $0.membershipChanges = .init(
                    isEvicted: true, endpoints: $0.membershipChanges.endpoints)
            }
        case .endpoints(let endpoints):
            state.withLock { $0.membershipChanges.endpoints = endpoints }
        case .obstacles(let obstacles):
            for obstacle in obstacles {
                log.log(
                    level: obstacle.isTransient ? .debug : .warning,
                    "the application cannot run: \(obstacle.reason)")
            }
        case .committed(let id, let error):
            if case .commit(let waiter)? = take(id) { waiter.resume(returning: error) }
        case .fetched(let id, let result):
            if case .offsets(let waiter)? = take(id) { waiter.resume(returning: result) }
        case .left: left()
        case .failed(let error):
            state.withLock { $0.membershipChanges.failure = error }
            left()
        }
    }

    private func take(_ id: UInt64) -> MemberRunner.Waiter? {
        state.withLock { $0.waiters.removeValue(forKey: id) }
    }

    fileprivate func failWaitersIfAbandoned() {
        for id in state.withLock({ $0.isAbandoned ? Array($0.waiters.keys) : [] }) {
            switch take(id) {
            case .commit(let waiter): waiter.resume(returning: .closed)
            case .offsets(let waiter): waiter.resume(returning: .failure(.closed))
            case .left(let waiter): waiter.resume()
            case nil: break
            }
        }
    }

    fileprivate func left() {
        let waiting = state.withLock { state in
            state.hasLeft = true
            let ids = state.waiters.filter { if case .left = $0.value { true } else { false } }.keys
            return ids.compactMap { state.waiters.removeValue(forKey: $0) }
        }
        for case .left(let waiter) in waiting { waiter.resume() }
    }
}
