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

    private let departure = LeaveState()
    private let loop: ClientLoop<ConnectMember>

    /// - Parameter tell: called with each assignment, in order.
    init(
        _ settings: ConnectMember.Settings, _ network: NetworkSettings, _ log: Logger,
        tell: @escaping @Sendable (GroupAssignment) -> Void
    ) throws(ClientError) {
        let departure = departure
        loop = try ClientLoop(
            ConnectMember(settings, network, seed: .random(in: 0 ... .max)), kind: .admin,
            network: network, log: log
        ) { outputs in
            for output in outputs {
                switch output {
                case .assigned(let assignment): tell(assignment)
                case .left: departure.end()
                case .denied(let error):
                    log.error(
                        """
                        the worker cannot join the Connect group \(settings.groupID) until it is \
                        allowed to Read it: \(error)
                        """)
                case .failed(let error):
                    log.critical(
                        "the worker cannot join the Connect group \(settings.groupID): \(error)")
                    departure.end()
                }
            }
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
