import KafkaProtocol
import KafkaWire
import MartletClient
import NodeStatus

extension Admin {
    /// The results of one query. A broker is in `errors` if it could not be queried, so that its
    /// state is unknown. One that is in neither dictionary has responded with nothing to report.
    package typealias BrokerStatuses<Status> = (
        statuses: [BrokerID: Status], errors: [BrokerID: ClientError]
    )

    /// Sends a query to one broker. `StatusKey` has the ACLs that it requires.
    ///
    /// - Returns: `nil` if the broker has nothing to report, as Apache Kafka never has.
    /// - Throws: the reason why the broker's state is unknown.
    package func status<Status>(_ query: StatusQuery<Status>, at broker: BrokerID)
        async throws(ClientError) -> Status?
    {
        let request = DescribeConfigsRequest(resources: [
            .init(
                resourceType: query.key.definition.resource.rawValue,
                resourceName: query.group ?? "\(broker.rawValue)", configurationKeys: query.keys)
        ])
        guard let result = try await send(request, to: .broker(broker)).response.results.first
        else { throw .malformedResponse("the DescribeConfigs response contains no resource") }
        guard result.errorCode == KafkaError.none.rawValue else {
            throw .broker(KafkaError(code: result.errorCode), message: result.errorMessage)
        }
        return query.decode(result.configs.compactMap(\.value))
    }

    /// Sends a query to several brokers, with at most `limit` requests in flight.
    package func status<Status>(
        _ query: StatusQuery<Status>, of brokers: [BrokerID], limit: Int = .max
    ) async -> BrokerStatuses<Status> {
        let results = await brokers.concurrentMap(limit: limit) {
            broker -> Result<Status?, ClientError> in
            do throws(ClientError) {
                return .success(try await self.status(query, at: broker))
            } catch {
                return .failure(error)
            }
        }
        var found: BrokerStatuses<Status> = ([:], [:])
        for (broker, result) in zip(brokers, results) {
            switch result {
            case .success(let status): found.statuses[broker] = status
            case .failure(let error): found.errors[broker] = error
            }
        }
        return found
    }
}
