import ClusterController
import ClusterPeers
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog
import TieredStorage

/// A copy of a partition from which a repair reads committed records.
enum RepairSource: Hashable, CustomStringConvertible {
    case broker(Int32)
    case store

    /// Why a source has returned no usable records.
    struct Failure: Error {
        let reason: String
        /// Whether the source's copy is damaged or differs, as opposed to being unavailable.
        var isDamage = false
    }

    /// Receives the batches that start at the requested offset.
    typealias Then = (Result<[UInt8], Failure>, ClockReading) -> Void

    /// Kafka's replica id for a reader that any replica serves, and that is not a follower.
    static let replicaID: Int32 = -2
    private static let timeoutMs: Int64 = 10_000

    var description: String {
        if case .broker(let id) = self { "broker \(id)" } else { "the remote store" }
    }

    /// Returns the sources for `offset`: the in-sync replicas, the other replicas, and the store.
    static func all(for cell: PartitionCell, at offset: Offset, _ view: BrokerView) -> [Self] {
        guard let image = view.partition(ReplicaKey(cell)) else { return [] }
        let brokers = (image.isr + image.replicas.filter { !image.isr.contains($0) })
            .filter { $0 != view.settings.nodeID.rawValue }
        let mayBeUploaded = cell.locked {
            $0.log.config.tiering != nil
                && ($0.leaderEpoch == nil || offset < $0.log.uploadedEnd ?? Offset(.max))
        }
        return brokers.map(Self.broker)
            + (mayBeUploaded && view.tieringMetrics != nil ? [.store] : [])
    }

    /// Returns whether the source is known to have the partition's committed history.
    func isInSync(_ cell: PartitionCell, _ view: BrokerView) -> Bool {
        guard case .broker(let id) = self else { return true }
        return view.partition(ReplicaKey(cell))?.isr.contains(id) == true
    }

    /// Reads up to `maxBytes`, but at least one batch.
    func read(
        _ cell: PartitionCell, from offset: Offset, maxBytes: Int32, on loop: BrokerLoop,
        now: ClockReading, then: @escaping Then
    ) {
        guard case .broker(let id) = self else {
            return Self.download(cell, from: offset, Int(maxBytes), on: loop, now: now, then: then)
        }
        guard loop.view.image.brokers[id]?.isFenced == false, let endpoint = loop.view.remote(id)
        else { return then(.failure(Failure(reason: "it is offline")), now) }
        var request = FetchRequest()
        request.replicaState = .init(replicaID: Self.replicaID, replicaEpoch: -1)
        request.maxWaitMs = 0
        request.maxBytes = maxBytes
        request.sessionEpoch = -1
        let partition = FetchRequest.FetchPartition(
            partition: cell.topicPartition.partition, fetchOffset: offset.rawValue,
            partitionMaxBytes: maxBytes)
        request.topics = [.init(topicID: cell.topicID, partitions: [partition])]
        loop.sendRequest(
            BrokerID(id), at: endpoint, lane: .repair, request,
            versions: 15...FetchRequest.validVersions.upperBound, timeoutMs: Self.timeoutMs
        ) { then(Self.records(in: $0), $1) }
    }

    private static func records(in outcome: PeerOutcome) -> Result<[UInt8], Failure> {
        outcome.decoded(FetchResponse.self).mapError { Failure(reason: $0.description) }.flatMap {
            let data = $0.responses.first?.partitions.first
            let error = KafkaError(rawValue: data?.errorCode ?? $0.errorCode) ?? .unknownServerError
            guard error == .none else {
                return .failure(Failure(reason: error.name, isDamage: error == .corruptMessage))
            }
            guard case .answered(_, let body) = outcome, let data,
                case .inFrame(let range) = data.records, !range.isEmpty
            else { return .failure(Failure(reason: "it has no committed records there")) }
            return .success(Array(body[range]))
        }
    }

    private static func download(
        _ cell: PartitionCell, from offset: Offset, _ maxBytes: Int, on loop: BrokerLoop,
        now: ClockReading, then: @escaping Then
    ) {
        let read = RemoteRead(cell: cell, offset: offset, listsAborted: false, reader: "repair")
        loop.read(read, timeoutMs: timeoutMs, now: now) { [unowned loop] outcome, now in
            switch outcome {
            case nil: then(.failure(Failure(reason: "the download timed out")), now)
            case .failure(let error): then(.failure(Failure(reason: error.message)), now)
            case .success(let download):
                loop.inBackground({ _ in bytes(of: download, from: offset, maxBytes) }, then: then)
            }
        }
    }

    private static func bytes(of download: DownloadedRecords, from offset: Offset, _ maxBytes: Int)
        -> Result<[UInt8], Failure>
    {
        do throws(FileError) {
            let read = try download.records.block?.read(
                from: offset, maxBytes: maxBytes, upTo: Offset(.max), atLeastOneBatch: true,
                cachedOnly: false)
            guard let slice = read?.slice else {
                return .failure(Failure(reason: "it has no records there"))
            }
            return .success(try slice.bytes())
        } catch {
            return .failure(Failure(reason: error.description))
        }
    }
}
