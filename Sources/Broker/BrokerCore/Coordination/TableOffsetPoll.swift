import ClusterController
import ClusterPeers
import KafkaCoordinators
import KafkaProtocol
import KafkaWire
import PartitionCells

/// Repeats the `TableOffsetQuery` on the first event loop, while any topic is a table (ADR 87).
final class TableOffsetPoll {
    /// Whether a timer or a request is pending.
    private var isRunning = false

    /// Starts the queries if they are needed.
    func viewChanged(on loop: BrokerLoop) {
        guard loop.index == 0, !isRunning, !loop.view.image.configs.tableTopics.isEmpty else {
            return
        }
        isRunning = true
        loop.emit(.wake([loop.delayed.whenWoken { [self] in poll(on: $0, now: $1) }]))
    }

    private func poll(on loop: BrokerLoop, now: ClockReading) {
        let view = loop.view
        isRunning = !view.image.configs.tableTopics.isEmpty
        guard isRunning else { return }
        let query = TableOffsetQuery(view.image, cells: view.topic(named:))
        let group = TableOffsetQuery.group
        if let shard = view.groupShard(of: group) {
            query.apply { topic in shard.read { $0.offsets(of: group, in: topic.name, topic.id) } }
        } else if !query.topics.isEmpty, let (broker, endpoint) = coordinator(of: group, view) {
            return loop.sendRequest(
                broker, at: endpoint, lane: .tableOffsets, query.request,
                versions: TableOffsetQuery.versions, timeoutMs: view.requestTimeoutMs
            ) { [self, unowned loop] outcome, now in
                // After a failure, the logs keep the records from the last known offsets on.
                if case .success(let response) = outcome.decoded(OffsetFetchResponse.self) {
                    query.apply(response)
                }
                schedule(on: loop, now: now)
            }
        }
        schedule(on: loop, now: now)
    }

    private func schedule(on loop: BrokerLoop, now: ClockReading) {
        loop.after(TableOffsetQuery.intervalMs(loop.view.controller), now: now) { [self] in
            poll(on: $0, now: $1)
        }
    }

    private func coordinator(of group: String, _ view: BrokerView) -> (BrokerID, PeerEndpoint)? {
        let name = view.offsetsPartition(of: group)
        guard let leader = view.image.topics[name.topic]?[name.partition]?.leader else {
            return nil
        }
        return view.remote(leader).map { (BrokerID(leader), $0) }
    }
}
