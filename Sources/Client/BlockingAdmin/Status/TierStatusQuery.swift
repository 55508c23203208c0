import KafkaProtocol
import KafkaWire
import MartletClient
import NodeStatus

extension Admin {
    /// The status of tiered partitions, and the errors of the brokers that could not be queried.
    package typealias TierStatuses = (
        statuses: [TopicPartition: PartitionTierStatus], errors: [BrokerID: ClientError]
    )

    /// Returns the status of the tiered partitions that `brokers` lead. Apache Kafka reports none.
    /// It requires DESCRIBE_CONFIGS on the cluster, and omits topics that the user may not
    /// describe.
    package func tierStatus(of brokers: [BrokerID]) async -> TierStatuses {
        let (entries, errors) = await statusEntries(PartitionTierStatus.configKey, of: brokers)
        let all = entries.values.joined().compactMap(PartitionTierStatus.init)
        return (Dictionary(all.map { ($0.partition, $0) }, uniquingKeysWith: { $1 }), errors)
    }

    /// Returns the values with which each broker responds to DescribeConfigs for a status key.
    package func statusEntries(
        _ key: String, of brokers: [BrokerID]
    ) async -> (entries: [BrokerID: [String]], errors: [BrokerID: ClientError]) {
        await withTaskGroup(of: (BrokerID, Result<[String], ClientError>).self) { group in
            for broker in brokers {
                group.addTask { (broker, await self.statusEntries([key], at: broker)) }
            }
            var found: (entries: [BrokerID: [String]], errors: [BrokerID: ClientError]) = ([:], [:])
            for await (broker, result) in group {
                switch result {
                case .success(let entries): found.entries[broker] = entries
                case .failure(let error): found.errors[broker] = error
                }
            }
            return found
        }
    }

    /// Returns the bytes that a new replica would copy, for the tiered partitions that `brokers`
    /// lead. Other partitions, and those of a broker that cannot be queried, count as copied whole.
    package func tailBytes(of brokers: [BrokerID]) async -> [TopicPartition: Int64] {
        await tierStatus(of: brokers).statuses.mapValues(\.copyBytes)
    }

    /// Returns the values with which one broker responds to DescribeConfigs for these keys.
    package func statusEntries(
        _ keys: [String], at broker: BrokerID
    ) async -> Result<[String], ClientError> {
        let request = DescribeConfigsRequest(resources: [
            .init(
                resourceType: ConfigResource.Kind.broker.rawValue,
                resourceName: "\(broker.rawValue)",
                configurationKeys: keys)
        ])
        let response: DescribeConfigsResponse
        do throws(ClientError) {
            response = try await send(request, to: .broker(broker)).response
        } catch {
            return .failure(error)
        }
        guard let result = response.results.first else {
            return .failure(.malformedResponse("the DescribeConfigs response contains no resource"))
        }
        guard result.errorCode == 0 else {
            return .failure(
                .broker(KafkaError(code: result.errorCode), message: result.errorMessage))
        }
        return .success(result.configs.compactMap(\.value))
    }
}
