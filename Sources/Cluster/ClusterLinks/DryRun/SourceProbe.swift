import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus

/// The requests with which a link copies records, sent once to each leader for a dry run.
extension SourceClient {
    private typealias Target = (partition: TopicPartition, leader: SourceCluster.Leader)

    /// Fetches from the end of one partition of each topic. `then` receives the failures, without
    /// those of a single partition that a link retries. The subject of a denial is its topic.
    func probe(
        _ topics: [String], in cluster: SourceCluster, then: @escaping ([LinkFinding]) -> Void
    ) {
        let targets = topics.compactMap { name -> Target? in
            let partition = TopicPartition(topic: name, partition: 0)
            return (try? cluster.leader(of: partition, copiedAs: nil).get()).map { (partition, $0) }
        }
        let leaders = Dictionary(grouping: targets, by: \.leader.address.description)
        gather(leaders.sorted { $0.key < $1.key }.map(\.value), probe(leader:then:)) { found in
            var seen: Set<String> = []
            then(found.joined().filter { seen.insert($0.description).inserted })
        }
    }

    private func probe(leader targets: [Target], then: @escaping ([LinkFinding]) -> Void) {
        let leaders = Dictionary(targets.map { ($0.partition, $0.leader) }) { $1 }
        let (partition, leader) = targets[0]
        offsets(of: leaders, at: SpecialTimestamp.latest.rawValue) { [self] ends in
            var request = OffsetForLeaderEpochRequest(replicaID: SpecialReplicaID.consumer)
            request.topics = [.init(topic: partition.topic)]
            request.topics[0].partitions = [.init(leaderEpoch: max(0, leader.epoch))]
            send(request, versions: 3...4, to: leader.address) { [self] epochs in
                var failures: [LinkFinding] = []
                if case .failure(let failure) = epochs { failures.append(failure) }
                for case .failure(let failure)? in targets.map({ ends[$0.partition] })
                where failure.subject.isEmpty {
                    failures.append(failure)
                }
                fetch(targets, at: ends.compactMapValues { try? $0.get() }) { then(failures + $0) }
            }
        }
    }

    private func fetch(
        _ targets: [Target], at ends: [TopicPartition: Int64],
        then: @escaping ([LinkFinding]) -> Void
    ) {
        var request = FetchRequest()
        request.sessionEpoch = -1
        request.maxBytes = 1
        request.topics = targets.map { name, leader in
            let offset = max(0, ends[name] ?? 0)
            return .init(
                topic: name.topic, topicID: leader.topicID,
                partitions: [.init(fetchOffset: offset, partitionMaxBytes: 1)])
        }
        let names = Dictionary(targets.map { ($0.leader.topicID, $0.partition.topic) }) { $1 }
        let highest = names[.zero] == nil ? FetchRequest.validVersions.upperBound : 12
        send(request, versions: 12...highest, to: targets[0].leader.address) { result in
            switch result {
            case .failure(let failure): then([failure])
            case .success(let response):
                let codes = response.responses.flatMap { topic in
                    let name = topic.topic.isEmpty ? names[topic.topicID] ?? "" : topic.topic
                    return topic.partitions.map { (name, $0.errorCode) }
                }
                then(([("", response.errorCode)] + codes).compactMap(Self.rejection))
            }
        }
    }

    private static func rejection(_ subject: String, _ code: Int16) -> LinkFinding? {
        let error = KafkaError(code: code)
        if error == .none || error == .offsetOutOfRange || error.isRetriable { return nil }
        let failure = LinkFinding(error, subject, "Fetch")
        let isMissing = error == .unsupportedVersion
        return isMissing ? LinkFinding(.incompatible, subject, failure.message) : failure
    }
}
