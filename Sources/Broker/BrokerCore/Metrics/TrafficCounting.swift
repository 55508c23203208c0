import BrokerMetrics
import KafkaProtocol
import KafkaWire
import LogStorage
import Replication

/// What handlers count of records that come and go: for the partition, whose cell is entered, and
/// for all of them.
extension BrokerLoop {
    /// A client's batch was appended, or had been before.
    func countProduced(_ info: AppendInfo, bytes: Int, in cell: PartitionCell) {
        let messages =
            info.isDuplicate ? 0 : Int(info.lastOffset.rawValue - info.baseOffset.rawValue) + 1
        let bytes = info.isDuplicate ? 0 : bytes
        cell.traffic.produced(messages: messages, bytes: bytes)
        traffic.produced(messages: messages, bytes: bytes)
    }

    /// What became of a client's wish to append, where that was refused; `cell` is not entered.
    func countRefusal(_ error: KafkaError, in cell: PartitionCell?) {
        traffic.produceRequests += 1
        meter.failed(RequestKind(apiKey: APIKey.produce.rawValue), error: error.rawValue)
        traffic.failedProduceRequests += 1
        cell?.locked { _ in
            cell?.traffic.produceRequests += 1
            cell?.traffic.failedProduceRequests += 1
        }
    }

    /// A partition is read for a fetch; its cell is entered.
    func countFetchRequest(in cell: PartitionCell) {
        cell.traffic.fetchRequests += 1
        traffic.fetchRequests += 1
    }

    /// A partition could not be read for a fetch; no cell is entered.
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

    /// The records of an answer are about to leave; no cell is entered.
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
