import KafkaProtocol
import KafkaWire

/// Commits increasing offsets for a group without members and reads them back. A fetched offset
/// must have been sent, and must not be older than the last acknowledged one.
final class OffsetWorkload {
    private let world: SimulatedWorld
    private let client: SimulatedClient
    private let group: String
    private let pauseMs: Int64
    private var acknowledged: Int64 = -1
    /// The last acknowledged offset per coordinator. As in Kafka, a replaced coordinator that is
    /// not yet aware of it serves reads from its stale state.
    private var acknowledgedBy: [Int32: Int64] = [:]
    private var asked: Int64 = -1
    /// Commits without a response. They may still be applied after later ones.
    private var unanswered: Set<Int64> = []

    /// Creates a client that commits offsets for `group`.
    ///
    /// - Parameter pauseMs: The maximum time between two requests.
    init(_ world: SimulatedWorld, _ group: String, pauseMs: Int64) {
        self.world = world
        self.group = group
        self.pauseMs = pauseMs
        client = SimulatedClient(world, group)
    }

    func start() { step() }

    private func step() {
        guard !world.isHealed else { return }
        world.scheduler.after(world.draw(1...pauseMs) * 1_000_000) { [self] in
            if world.chance(30) { read { [self] in step() } } else { commit() }
        }
    }

    private func commit() {
        asked += 1
        let value = asked
        let request = OffsetCommitRequest(
            groupID: group, generationIDOrMemberEpoch: -1, memberID: "",
            topics: [
                .init(
                    name: "log",
                    partitions: [
                        .init(partitionIndex: 0, committedOffset: value, committedMetadata: "m")
                    ])
            ])
        client.call(request, version: 8, to: .group(group)) { [self] response in
            if response == nil { unanswered.insert(value) }
            let code = response?.message.topics.first?.partitions.first?.errorCode
            switch code.flatMap({ KafkaError(rawValue: $0) }) {
            case KafkaError.none?:
                acknowledged = value
                acknowledgedBy[response?.node ?? -1] = value
                world.history.countOperation()
            case nil, .notCoordinator?, .coordinatorLoadInProgress?, .coordinatorNotAvailable?,
                .unknownTopicOrPartition?, .requestTimedOut?:
                client.forgetRoutes()
            case let error?: world.violation("\(group): commit of \(value): \(error.name)")
            }
            step()
        }
    }

    /// Fetches the group's committed offset, retrying until that succeeds, and checks it.
    ///
    /// - Parameter isSettled: Whether all faults have ended, so that no former coordinator can
    ///   respond with a stale offset.
    func read(isSettled: Bool = false, _ done: @escaping () -> Void) {
        let known = (acknowledged, acknowledgedBy)
        let request = OffsetFetchRequest(
            groupID: group, topics: [.init(name: "log", partitionIndexes: [0])])
        client.call(request, version: 7, to: .group(group)) { [self] response in
            guard let message = response?.message, message.errorCode == 0,
                let found = message.topics.first?.partitions.first, found.errorCode == 0
            else {
                client.forgetRoutes()
                world.scheduler.after(world.draw(20...200) * 1_000_000) { [self] in
                    read(isSettled: isSettled, done)
                }
                return
            }
            let minimum = isSettled ? known.0 : known.1[response?.node ?? -1] ?? -1
            let isLate = unanswered.contains(found.committedOffset)
            if found.committedOffset < minimum && !isLate || found.committedOffset > asked {
                world.violation(
                    "\(group): fetched committed offset \(found.committedOffset), but \(minimum) "
                        + "was acknowledged and \(asked) was sent last")
            }
            done()
        }
    }
}
