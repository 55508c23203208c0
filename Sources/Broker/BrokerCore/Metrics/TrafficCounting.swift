import BrokerMetrics
import KafkaProtocol
import KafkaWire
import LogStorage
import Replication

/// Traffic counters that handlers update, both per partition (under its cell's lock) and in total.
extension BrokerLoop {
    /// Counts a client batch that was appended or was a duplicate.
    func countProduced(_ info: AppendInfo, bytes: Int, in cell: PartitionCell) {
        let messages =
            info.isDuplicate ? 0 : Int(info.lastOffset.rawValue - info.baseOffset.rawValue) + 1
        let bytes = info.isDuplicate ? 0 : bytes
        cell.traffic.produced(messages: messages, bytes: bytes)
        traffic.produced(messages: messages, bytes: bytes)
    }

    /// Counts a rejected append. The caller must not hold the lock of `cell`.
    func countRefusal(_ error: KafkaError, in cell: PartitionCell?) {
        traffic.produceRequests += 1
        meter.failed(RequestKind(apiKey: APIKey.produce.rawValue), error: error.rawValue)
        traffic.failedProduceRequests += 1
        cell?.locked { _ in
            cell?.traffic.produceRequests += 1
            cell?.traffic.failedProduceRequests += 1
        }
    }

    /// Counts a fetch from a partition. The caller holds the lock of `cell`.
    func countFetchRequest(in cell: PartitionCell) {
        cell.traffic.fetchRequests += 1
        traffic.fetchRequests += 1
    }

    /// Counts a failed fetch from a partition. The caller must hold no cell lock.
    func countFailedFetch(
        _ error: KafkaError, _ interest: FetchInterest, _ context: RequestContext
    ) {
        meter.failed(context.times.kind, error: error.rawValue)
        traffic.failedFetchRequests += 1
        let topic = view.topic(
            id: interest.topicID, name: interest.topic, version: context.apiVersion)
        guard let cell = topic?[interest.partition] else { return }
        cell.locked { _ in cell.traffic.failedFetchRequests += 1 }
    }

    /// Counts the records of a response that is about to be sent. The caller must hold no cell
    /// lock.
    func countSent(_ findings: FetchFindings, toFollower: Bool) {
        let bytes = findings.bytes
        guard bytes > 0 else { return }
        guard !toFollower else { return traffic.replicationBytesOut += bytes }
        traffic.bytesOut += bytes
        for records in findings.served {
            guard let cell = records.cell else { continue }
            cell.locked { _ in cell.traffic.bytesOut += records.byteCount }
        }
    }
}
