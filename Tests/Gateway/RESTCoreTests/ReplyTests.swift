import ClientCore
import KafkaProtocol
import KafkaText
import Testing

@testable import RESTCore

/// Tests that responses have the members listed in the public documentation of Confluent's REST
/// Proxy.
@Suite struct ReplyTests {
    private static let own = ["kind", "metadata", "cluster_id"]
    private static let config = [
        "name", "value", "is_default", "is_read_only", "is_sensitive", "source", "synonyms",
    ]

    @Test(arguments: [
        (
            "/v3/clusters/{cluster_id}",
            [
                "controller", "acls", "brokers", "broker_configs", "consumer_groups", "topics",
                "partition_reassignments",
            ]
        ),
        (
            "/v3/clusters/{cluster_id}/brokers/{broker_id}",
            ["broker_id", "host", "port", "rack", "configs", "partition_replicas"]
        ),
        (
            "/v3/clusters/{cluster_id}/topics/{topic_name}",
            [
                "topic_name", "is_internal", "replication_factor", "partitions_count", "partitions",
                "configs", "partition_reassignments",
            ]
        ),
        (
            "/v3/clusters/{cluster_id}/topics/{topic_name}/partitions/{partition_id}",
            ["topic_name", "partition_id", "leader", "replicas", "reassignment"]
        ),
        (
            "/v3/clusters/{cluster_id}/topics/{topic_name}/partitions/{partition_id}/replicas/{broker_id}",
            ["topic_name", "partition_id", "broker_id", "is_leader", "is_in_sync", "broker"]
        ),
        ("/v3/clusters/{cluster_id}/topics/{topic_name}/configs/{name}", ["topic_name"] + config),
        ("/v3/clusters/{cluster_id}/brokers/{broker_id}/configs/{name}", ["broker_id"] + config),
        ("/v3/clusters/{cluster_id}/broker-configs/{name}", ["config_type"] + config),
        (
            "/v3/clusters/{cluster_id}/consumer-groups/{consumer_group_id}",
            [
                "consumer_group_id", "is_simple", "partition_assignor", "state", "type",
                "is_mixed_consumer_group", "coordinator", "consumers", "lag_summary",
            ]
        ),
        (
            "/v3/clusters/{cluster_id}/consumer-groups/{consumer_group_id}/lag-summary",
            [
                "consumer_group_id", "max_lag_consumer_id", "max_lag_instance_id",
                "max_lag_client_id", "max_lag_topic_name", "max_lag_partition_id", "max_lag",
                "total_lag", "max_lag_consumer", "max_lag_partition",
            ]
        ),
    ])
    func resourcesHaveExpectedFields(_ path: String, _ members: [String]) throws {
        let route = try #require(Route.all.first { $0.path == path && $0.method == "GET" })
        let example = try #require(route.reply.example?.object)
        #expect(example.members.map(\.name) == Self.own + members)
    }

    @Test func linksAreAbsolute() throws {
        let resources = Resources(base: "http://h:1", cluster: "c")
        let group = resources.group(
            "a/b ü", isSimple: false, assignor: "range", state: "PreparingRebalance",
            type: "Classic", isMixed: false, coordinator: 2)
        let map = try #require(group.object)
        #expect(
            map["metadata"]?.object?["self"]?.string
                == "http://h:1/v3/clusters/c/consumer-groups/a%2Fb%20%C3%BC")
        #expect(map["state"]?.string == "PREPARING_REBALANCE")
        #expect(
            map["coordinator"]?.object?["related"]?.string == "http://h:1/v3/clusters/c/brokers/2")
    }

    @Test func summarizesLag() throws {
        let resources = Resources(base: "", cluster: "c")
        #expect(resources.lagSummary([], of: "g") == nil)
        let lags = [
            GroupLag("t", 0, currentOffset: 1, endOffset: 5, member: nil),
            GroupLag("t", 1, currentOffset: 0, endOffset: 9, member: Example.member),
        ]
        let map = try #require(resources.lagSummary(lags, of: "g")?.object)
        #expect(map["max_lag"]?.integer == 9 && map["total_lag"]?.integer == 13)
        #expect(map["max_lag_consumer_id"]?.string == Example.member.id)
    }

    // MARK: Errors

    @Test(arguments: [
        (KafkaError.topicAuthorizationFailed, 403, 40301),
        (.saslAuthenticationFailed, 401, 40101), (.unknownTopicOrPartition, 404, 40403),
        (.topicAlreadyExists, 400, 40002), (.brokerNotAvailable, 503, 50302),
        (.notEnoughReplicas, 500, 50003), (.kafkaStorageError, 500, 50003),
        (.groupIDNotFound, 404, 40405), (.unknownServerError, 500, 50002),
        (.messageTooLarge, 413, 413),
    ])
    func mapsKafkaErrorsToCodes(_ error: KafkaError, _ status: Int, _ code: Int) {
        let rejection = RESTError(.broker(error, message: "why"))
        #expect(rejection.status == status && rejection.code == code)
        #expect(rejection.message.contains("why") && rejection.message.contains(error.name))
    }

    @Test func mapsClientErrorsToCodes() {
        #expect(RESTError(.timedOut("x")).code == 50003)
        #expect(RESTError(.security(.noCredentials("x"))).status == 401)
        #expect(RESTError(.invalidState("x")).code == 40903)
        #expect(RESTError(.closed).status == 500)
        let body = RESTError.topicNotFound("birds").body.object
        #expect(body?["error_code"]?.integer == 40401)
        #expect(body?["message"]?.string?.hasPrefix("Topic birds not found") == true)
    }
}
