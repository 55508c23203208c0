import BrokerCore
import ClusterController
import KafkaWire
import RemoteLog
import TieredStorage
import ToolSupport

extension StoredPlan {
    /// Prints where each partition ends, and the items that are not restored.
    func print(_ console: Console) {
        var rows: [[String]] = []
        var emptyInternal = 0
        for topic in plan.topics where topic.isUploaded && !topic.isReadOnly {
            for (index, partition) in topic.partitions.enumerated() {
                let offsets = partition.source?.offsets ?? .zero..<Offset.zero
                guard offsets.upperBound > .zero || !TopicName.isInternal(topic.name) else {
                    emptyInternal += 1
                    continue
                }
                rows.append([
                    topic.name, "\(index)", "\(offsets.lowerBound)", "\(offsets.upperBound)",
                    StoreReports.age(partition.source?.maxTimestamp ?? -1),
                    partition.replicas.map { "\($0)" }.joined(separator: ","),
                ])
            }
        }
        console.print(
            "Cluster \(plan.clusterID), generation \(owner.generation): "
                + "\(Formatting.count(plan.topics.count, "topic")) on "
                + "\(Formatting.brokers(plan.brokers)).")
        console.print(StoreReports.pointText(plan.recoveryPointMs) + "\n")
        console.write(
            TextColumns.table(["TOPIC", "PARTITION", "START", "END", "AGE", "REPLICAS"], rows))
        console.print("\nNot restored:")
        console.print("- the records from each partition's END on; AGE is that of its last record")
        if emptyInternal > 0 {
            console.print(
                "- any records of \(Formatting.count(emptyInternal, "partition")) of internal "
                    + "topics with END 0, which the table omits")
        }
        for item in plan.omitted { console.print("- \(item)") }
        console.print()
        StoreReports.warn(plan.warnings, console)
        console.flush()
    }
}
