import BlockingAdmin
import KafkaProtocol
import KafkaText
import MartletClient
import MartletConsole
import TableCatalog

extension UserClients: CatalogUser {
    func mayAlterCluster() throws -> Bool {
        do throws(ClientError) {
            try blocking { () async throws(ClientError) in try await self.check(.alterCluster) }
            return true
        } catch {
            guard error.kafkaError == .clusterAuthorizationFailed else { throw error }
            return false
        }
    }

    func readable(of topics: [String]) throws -> UTF8Set {
        guard !topics.isEmpty else { return [] }
        return try blocking { () async throws(ClientError) in try await self.checkMayRead(topics) }
    }

    private func checkMayRead(_ topics: [String]) async throws(ClientError) -> UTF8Set {
        let request = MetadataRequest(
            topics: topics.map { .init(name: $0) }, allowAutoTopicCreation: false,
            includeTopicAuthorizedOperations: true)
        var readable = UTF8Set()
        var absent: [FetchRequest.FetchTopic] = []
        let unknown = KafkaError.unknownTopicOrPartition.rawValue
        for topic in try await admin().send(request, to: .any, versions: 8...12).response.topics {
            guard let name = topic.name else { continue }
            if topic.errorCode == 0, topic.topicAuthorizedOperations.allow(.read) {
                readable.insert(name)
            }
            if topic.errorCode == unknown {
                absent.append(.init(topic: name, partitions: [.init(partition: .max)]))
            }
        }
        guard !absent.isEmpty else { return readable }
        // A table outlives its topic. Brokers report no operations for a deleted topic, but they
        // authorize a fetch before they look for its partition.
        let probe = try await admin().send(FetchRequest(topics: absent), to: .any, versions: 4...12)
        for topic in probe.response.responses where topic.partitions.first?.errorCode == unknown {
            readable.insert(topic.topic)
        }
        return readable
    }
}
