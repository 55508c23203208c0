import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaRecords
import KafkaWire

/// The destination of a transaction marker for one partition.
private enum MarkerDestination {
    /// The partition was deleted, along with the transaction's records, so it needs no marker.
    case gone
    /// This node leads the partition, so the marker is appended locally.
    case here
    /// The broker with this id leads the partition, so the marker is sent in WriteTxnMarkers.
    case there(Int32)
    /// The partition has no leader; retry later.
    case nobody
}

/// Routes transaction markers to the leaders of their partitions.
private struct MarkerSender {
    unowned let loop: BrokerLoop

    /// Writes the markers that a coordinator requested. `then` receives an error or `none` for each
    /// partition, in one or several calls.
    func deliver(
        _ order: MarkerWriteRequest, now: ClockReading,
        then: @escaping ([TopicPartition: KafkaError], ClockReading) -> Void
    ) {
        var results: [TopicPartition: KafkaError] = [:]
        var here: [TopicPartition] = []
        var there: [Int32: [TopicPartition]] = [:]
        for partition in order.partitions {
            switch destination(of: partition) {
            case .gone: results[partition] = KafkaError.none
            case .here: here.append(partition)
            case .there(let broker): there[broker, default: []].append(partition)
            case .nobody: results[partition] = .notLeaderOrFollower
            }
        }
        let marker = CoordinatorMarker(
            producerID: order.producer.id, producerEpoch: order.producer.epoch,
            marker: TransactionMarker(
                isCommit: order.commits, coordinatorEpoch: order.coordinatorEpoch),
            transactionVersion: order.version)
        if !results.isEmpty || there.isEmpty && here.isEmpty { then(results, now) }
        // Report each broker's results separately, so that a slow broker does not delay the others.
        if !here.isEmpty { loop.write(marker, to: here, now: now, then: then) }
        for (broker, partitions) in there.sorted(by: { $0.key < $1.key }) {
            send(marker, to: partitions, of: broker, now: now, then: then)
        }
    }

    private func destination(of partition: TopicPartition) -> MarkerDestination {
        guard let image = loop.view.image.topics[partition.topic]?[partition.partition] else {
            return .gone
        }
        if image.leader == loop.view.settings.nodeID.rawValue { return .here }
        return loop.view.remote(image.leader) == nil ? .nobody : .there(image.leader)
    }

    /// Sends a marker to another broker for partitions that it leads. `then` receives an error or
    /// `none` for each partition.
    private func send(
        _ marker: CoordinatorMarker, to partitions: [TopicPartition], of broker: Int32,
        now: ClockReading,
        then: @escaping ([TopicPartition: KafkaError], ClockReading) -> Void
    ) {
        loop.markerOutbox.add(.init(marker: marker, partitions: partitions, done: then), to: broker)
        sendMarkers(to: broker, now)
    }

    private func sendMarkers(to broker: Int32, _ now: ClockReading) {
        while let items = loop.markerOutbox.next(for: broker) {
            guard let endpoint = loop.view.remote(broker) else {
                finish(items, of: broker, nil, now)
                continue
            }
            loop.sendRequest(
                BrokerID(broker), at: endpoint, lane: .markers,
                WriteTxnMarkersRequest(markers: items.map(\.wire)),
                timeoutMs: loop.view.transactionSettings.markerTimeoutMs
            ) { outcome, now in
                switch outcome.decoded(WriteTxnMarkersResponse.self) {
                case .success(let response):
                    loop.markerOutbox.failures.responded(broker)
                    finish(items, of: broker, response, now)
                case .failure(let failure):
                    if loop.markerOutbox.failures.failed(broker, now: now) {
                        let reason = failure.description
                        loop.emit(
                            .report(.coordinator(.markersFailed(broker: broker, reason: reason))))
                    }
                    finish(items, of: broker, nil, now)
                }
                sendMarkers(to: broker, now)
            }
        }
    }

    private func finish(
        _ items: [MarkerOutbox.Item], of broker: Int32, _ response: WriteTxnMarkersResponse?,
        _ now: ClockReading
    ) {
        loop.markerOutbox.finished(for: broker)
        for item in items { item.done(item.results(in: response), now) }
    }
}

extension TransactionMachine: HostedMachine {
    func adopt(_ view: BrokerView) { settings = view.transactionSettings }

    /// Executes a command of the transaction coordinator: writes markers or allocates a producer
    /// id. The result goes to the state machine that is active on completion, which ignores a stale
    /// result.
    static func perform(
        _ command: TransactionCommand, of cell: ShardCell<TransactionMachine>,
        on loop: BrokerLoop, now: ClockReading
    ) {
        switch command {
        case .writeMarkers(let order):
            MarkerSender(loop: loop).deliver(order, now: now) { results, now in
                _ = cell.run(on: loop, now: now) { $0.markersWritten(order, results, $1) }
            }
        case .allocateProducerID:
            loop.allocateProducerID { result, now in
                _ = cell.run(on: loop, now: now) { $0.producerIDAllocated(result, $1) }
            }
        }
    }
}
