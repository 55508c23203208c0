import KafkaProtocol
import KafkaReplication
import KafkaText
import KafkaWire
import PartitionCells

extension API {
    static let describeLogDirs = API(DescribeLogDirsRequest.self, needsOfCluster: .describe) {
        DescribeLogDirsHandler(loop: $0).describeLogDirs($1, $2)
    }
}

extension DescribeLogDirsRequest: RejectableRequest {}
extension DescribeLogDirsResponse: TopLevelErrorResponse {}

/// DescribeLogDirs (key 35): the log directories, their volumes, and the sizes of their partitions,
/// including future replicas that are being moved there.
private struct DescribeLogDirsHandler {
    unowned let loop: any RequestServices

    func describeLogDirs(_ request: DescribeLogDirsRequest, _ context: RequestContext) {
        let view = loop.view
        loop.inBackground(context) { _ in
            var wanted: UTF8Dictionary<Set<Int32>>?
            if let topics = request.topics {
                wanted = UTF8Dictionary(grouping: topics, by: \.topic).mapValues {
                    Set($0.flatMap(\.partitions))
                }
            }
            let cells =
                wanted?.keys.flatMap { view.topic(named: $0)?.partitions.compactMap { $0 } ?? [] }
                ?? view.allCells
            let results = view.directories.statuses().map { describe($0, cells, view, wanted) }
            return DescribeLogDirsResponse(results: results)
        }
    }
}

private func describe(
    _ status: DirectoryStatus, _ cells: [PartitionCell], _ view: BrokerView,
    _ wanted: UTF8Dictionary<Set<Int32>>?
) -> DescribeLogDirsResponse.DescribeLogDirsResult {
    var result = DescribeLogDirsResponse.DescribeLogDirsResult()
    result.logDir = status.path
    result.errorCode = status.error.rawValue
    result.totalBytes = status.totalBytes
    result.usableBytes = status.usableBytes
    result.isCordoned = status.isCordoned && view.image.metadataVersion.supportsCordonedDirectories
    guard status.error == .none else { return result }
    var found: UTF8Dictionary<[DescribeLogDirsResponse.DescribeLogDirsPartition]> = [:]
    func isWanted(_ partition: TopicPartition) -> Bool {
        wanted == nil || wanted?[partition.topic]?.contains(partition.partition) == true
    }
    for cell in cells where cell.logDirectory == status.path && isWanted(cell.topicPartition) {
        found[cell.topicPartition.topic, default: []].append(
            .init(
                partitionIndex: cell.topicPartition.partition,
                partitionSize: Int64(cell.locked { $0.log.sizeInBytes }), offsetLag: 0,
                isFutureKey: false))
    }
    for move in view.directories.moves.progress(in: status.path)
    where isWanted(move.cell.topicPartition) {
        let end = move.cell.locked { $0.log.logEndOffset }
        found[move.cell.topicPartition.topic, default: []].append(
            .init(
                partitionIndex: move.cell.topicPartition.partition,
                partitionSize: Int64(move.size), offsetLag: max(0, end - move.endOffset),
                isFutureKey: true))
    }
    result.topics = found.keys.sorted().map { .init(name: $0, partitions: found[$0] ?? []) }
    return result
}
