import ClientCore
import ConnectWorkerCore
import Logging
import MartletClient
import Synchronization

/// Runs a `ConnectMember` on an event loop and delivers its assignments.
final class GroupMemberRunner: Sendable {
    private final class LeaveState: Sendable {
        struct State {
            var hasLeft = false
            var waiter: CheckedContinuation<Void, Never>?
        }
        let state = Mutex(State())

        func end() {
            state.withLock { state in
                state.hasLeft = true
                return state.waiter.take()
            }?.resume()
        }
    }

    private let groupID: String
    private let departure = LeaveState()
    private let loop: ClientLoop<ConnectMember>

    /// - Parameters:
    ///   - catchUp: called when the worker must read the config topic to its end, and then call
    ///     `caughtUp`.
    ///   - onAssignment: called with each assignment, in order.
    init(
        _ settings: ConnectMember.Settings, _ network: NetworkSettings, _ log: Logger,
        catchUp: @escaping @Sendable () -> Void,
        onAssignment: @escaping @Sendable (GroupAssignment) -> Void
    ) throws(ClientError) {
        let departure = departure
        groupID = settings.groupID
        loop = try ClientLoop(
            ConnectMember(settings, network, seed: .random(in: 0 ... .max)), kind: .admin,
            network: network, log: log
        ) { outputs in
            for output in outputs {
                switch output {
                case .assigned(let assignment): onAssignment(assignment)
                case .left: departure.end()
                case .lagging: catchUp()
                case .failed(let reason):
                    log.error("\(Self.message(settings.groupID, reason))")
                }
            }
        }
    }

    /// Why the worker cannot take part in its group, or nil if it can.
    var problem: String? {
        loop.enter { member, now in (member.problem(now: now), false) }
            .map { Self.message(groupID, $0) }
    }

    private static func message(_ groupID: String, _ reason: String) -> String {
        "the worker cannot join the Connect group \(groupID), and runs no tasks: \(reason)"
    }

    /// Reports that the worker has read the config topic to its end, after `catchUp`.
    func caughtUp() {
        loop.enter { member, _ in
            member.caughtUp()
            return ((), true)
        }
    }

    /// Passes the config topic's contents and read offset to the member. The first call joins the
    /// group.
    func updateConfigured(_ configured: ConfiguredWork) {
        loop.enter { member, _ in
            member.updateConfigured(configured)
            return ((), true)
        }
    }

    /// Reports that all connectors and tasks revoked by an assignment have stopped.
    func released(_ number: UInt64) {
        loop.enter { member, _ in
            member.released(number)
            return ((), true)
        }
    }

    /// Leaves the group and closes the connections. Call it after all tasks have stopped.
    func leave() async {
        loop.enter { member, _ in
            member.leave()
            return ((), true)
        }
        // Wait at most 5 s for LeaveGroup. If the coordinator is unreachable, it removes the worker
        // when the session times out.
        loop.at(ClientLoop<ConnectMember>.now + .seconds(5)) { [departure] in departure.end() }
        await withCheckedContinuation { continuation in
            let isOver = departure.state.withLock { state in
                if !state.hasLeft { state.waiter = continuation }
                return state.hasLeft
            }
            if isOver { continuation.resume() }
        }
        await loop.stop { member, now in member.shutDown(now: now) }
    }
}
