import ClientCore
import KafkaWire
import StreamsCore
import Synchronization

/// The group's metadata for routing queries: the members' endpoints and which member owns each key.
final class Peers: Sendable {
    private struct State {
        var endpoints: [MemberEndpoint]?
        /// The partition count by subtopology number.
        var partitions: [Int: Int] = [:]
        /// This instance's address, which is excluded from remote queries.
        var own: BrokerAddress?
    }

    private let state = Mutex(State())

    /// The address at which this instance can be reached.
    var own: BrokerAddress? {
        get { state.withLock { $0.own } }
        set { state.withLock { $0.own = newValue } }
    }

    func learn(_ endpoints: [MemberEndpoint]) { state.withLock { $0.endpoints = endpoints } }

    func learn(partitions: [Int: Int]) { state.withLock { $0.partitions = partitions } }

    /// Returns the number of tasks of a subtopology, or `nil` if it is not known yet.
    func taskCount(of part: TopologyPart) -> Int? { state.withLock { $0.partitions[part.number] } }

    /// Returns the partition of a key.
    func partition(of key: [UInt8], in part: TopologyPart) throws(QueryError) -> Int32 {
        guard let count = taskCount(of: part),
            let partition = Partitioning.murmur2.partition(of: key, count: count)
        else { throw .notReady }
        return partition
    }

    /// Returns the addresses of the other instances that host a task: the one where it is active,
    /// then those with standbys if `copies` is set.
    func addresses(of task: TaskID, _ part: TopologyPart, copies: Bool) -> [BrokerAddress] {
        let (endpoints, own) = state.withLock { ($0.endpoints ?? [], $0.own) }
        let inputs = Set(
            part.inputs.map { TopicPartition(topic: $0, partition: task.partition) })
        var found = endpoints.filter { !$0.active.isDisjoint(with: inputs) }
        if copies { found += endpoints.filter { !$0.copies.isDisjoint(with: inputs) } }
        return found.map(\.address).filter { $0 != own }
    }
}
