import ClusterController
import ClusterLinks
import KafkaConfig
import KafkaProtocol
import KafkaSecurity
import NodeStatus

/// The DescribeConfigs requests for the status of links and for a dry run (ADR 66).
struct LinkQueries {
    unowned let loop: BrokerLoop

    /// Handles such a request. Returns `false` for any other.
    func handle(_ request: DescribeConfigsRequest, _ context: RequestContext) -> Bool {
        guard request.resources.count == 1, let resource = request.resources.first,
            resource.resourceType == ConfigResourceType.broker.rawValue,
            let keys = resource.configurationKeys,
            keys.first == BrokerLinkStatus.configKey || keys.first == BrokerLinkStatus.dryRunKey
        else { return false }
        let link = keys.dropFirst().first
        let rest = Array(keys.dropFirst(2))
        if keys.first == BrokerLinkStatus.configKey {
            let isNode = allows(.clusterAction, context, audits: false)
            guard isNode || allows(.describeConfigs, context) else {
                loop.respond(Self.response(to: resource, Self.denied), to: context)
                return true
            }
            var statuses = loop.view.linkStatuses(link: link, topics: rest)
            if !isNode, !allows(.alter, context, audits: false) {
                statuses = statuses.map { visible($0, to: context) }
            }
            loop.respond(Self.response(to: resource, .success(statuses)), to: context)
        } else if allows(.alterConfigs, context), allows(.alter, context) {
            dryRun(link ?? "", rest, resource, context)
        } else {
            loop.respond(Self.response(to: resource, Self.denied), to: context)
        }
        return true
    }

    private typealias Outcome = Result<[BrokerLinkStatus], DecisionFailure>
    private static var denied: Outcome { .failure(.init(.clusterAuthorizationFailed)) }

    private func allows(_ operation: ACLOperation, _ context: RequestContext, audits: Bool = true)
        -> Bool
    {
        loop.allows(operation, .cluster, ACLResource.clusterName, context, auditsDenial: audits)
    }

    /// Omits what concerns topics that the requester may not describe.
    private func visible(
        _ status: BrokerLinkStatus, to context: RequestContext
    ) -> BrokerLinkStatus {
        func knows(_ topic: String) -> Bool {
            loop.allows(.describe, .topic, topic, context, auditsDenial: false)
        }
        var status = status
        status.partitions = status.partitions.filter { knows($0.partition.topic) }
        status.findings = status.findings.map {
            $0.subject.isEmpty || knows($0.subject)
                ? $0 : LinkFinding($0.kind, "", "The details need ALTER on the cluster.")
        }
        return status
    }

    private func dryRun(
        _ name: String, _ pairs: [String],
        _ resource: DescribeConfigsRequest.DescribeConfigsResource,
        _ context: RequestContext
    ) {
        var values: [String: String] = [:]
        for pair in pairs {
            let key = pair.prefix { $0 != "=" }
            values[String(key)] = String(pair.dropFirst(key.count + 1))
        }
        let settings: LinkSettings
        do throws(ConfigError) { settings = try LinkSettings(name: name, values: values) } catch {
            let failure = DecisionFailure(.invalidConfig, "Link \(name): \(error)")
            return loop.respond(Self.response(to: resource, .failure(failure)), to: context)
        }
        let host = loop.startedLinks().host
        let ticket = loop.suspend(context)
        host.now = context.now
        DryRun.start(settings, host: host) { findings in
            var status = BrokerLinkStatus(link: name)
            status.findings = findings
            let response = Self.response(to: resource, .success([status]))
            loop.completed(ticket, message: response, now: host.now)
        }
    }

    private static func response(
        to resource: DescribeConfigsRequest.DescribeConfigsResource, _ outcome: Outcome
    ) -> DescribeConfigsResponse {
        var result = DescribeConfigsResponse.DescribeConfigsResult(
            errorMessage: nil, resourceType: resource.resourceType,
            resourceName: resource.resourceName)
        switch outcome {
        case .failure(let failure):
            result.errorCode = failure.error.rawValue
            result.errorMessage = failure.message ?? failure.error.message
        case .success(let statuses):
            result.configs = statuses.flatMap(\.entries).map {
                .init(name: $0.name, value: $0.value, readOnly: true)
            }
        }
        return DescribeConfigsResponse(results: [result])
    }
}
