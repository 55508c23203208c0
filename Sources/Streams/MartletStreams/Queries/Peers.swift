import ClientCore
import KafkaWire
import StreamsCore
import Synchronization

/// What the group tells of where its members are, and which of them has which key.
final class Peers: Sendable {
    private struct State {
        var endpoints: [MemberEndpoint]?
        /// By the number of the part.
        var partitions: [Int: Int] = [:]
        /// This instance, which need not ask itself.
        var own: BrokerAddress?
    }

    private let state = Mutex(State())

    /// Where this instance can be reached.
    var own: BrokerAddress? {
        get { state.withLock { $0.own } }
        set { state.withLock { $0.own = newValue } }
    }

    func learn(_ endpoints: [MemberEndpoint]) { state.withLock { $0.endpoints = endpoints } }

    /// Whether it is known how many tasks each part has.
    var knowsPartitions: Bool { state.withLock { !$0.partitions.isEmpty } }

    func learn(partitions: [Int: Int]) { state.withLock { $0.partitions = partitions } }

    /// Returns the number of tasks of a part, once it is known.
    func taskCount(of part: TopologyPart) -> Int? { state.withLock { $0.partitions[part.number] } }

    /// The partition that records with a key come to.
    func partition(of key: [UInt8], in part: TopologyPart) throws(QueryError) -> Int32 {
        guard let count = taskCount(of: part),
            let partition = Partitioning.murmur2.partition(of: key, count: count)
        else { throw .notReady }
        return partition
    }

    /// Other instances that have a task: its owner, then those with copies.
    func addresses(of task: TaskID, _ part: TopologyPart, copies: Bool) -> [BrokerAddress] {
        let (endpoints, own) = state.withLock { ($0.endpoints ?? [], $0.own) }
        let inputs = Set(
            part.inputs.map { TopicPartition(topic: $0, partition: task.partition) })
        var found = endpoints.filter { !$0.active.isDisjoint(with: inputs) }
        if copies { found += endpoints.filter { !$0.copies.isDisjoint(with: inputs) } }
        return found.map(\.address).filter { $0 != own }
    }
}
