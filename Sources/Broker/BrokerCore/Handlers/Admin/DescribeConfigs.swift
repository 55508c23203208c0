import ClusterController
import KafkaProtocol
import KafkaSecurity
import NodeStatus

extension API {
    /// Broker configs are authorized against the cluster resource.
    static let describeConfigs = API(
        DescribeConfigsRequest.self,
        needs: .named(
            (.describeConfigs, .topic), (.describeConfigs, .group), (.describeConfigs, .cluster))
    ) { loop, request, context in
        if LinkQueries(loop: loop).handle(request, context) { return }
        if ComparisonHandler(loop: loop).handle(request, context) { return }
        DescribeConfigsHandler(loop: loop).describeConfigs(request, context)
    }
}

/// DescribeConfigs (key 32): the effective values and their sources, from the published image. Log
/// levels and the status of share-partitions (ADR 39), tiered partitions and the scrubber are read
/// from this node.
private struct DescribeConfigsHandler {
    unowned let loop: any RequestServices

    func describeConfigs(_ request: DescribeConfigsRequest, _ context: RequestContext) {
        let points = RecoveryPointHandler(loop: loop)
        if points.handle(request, context) { return }
        var response = loop.view.controller.describeConfigs(request)
        for (index, requested) in request.resources.enumerated() {
            let resource = ConfigResource(
                ConfigResourceType(rawValue: requested.resourceType), requested.resourceName)
            let (kind, name) = resource.ruled
            if !loop.allows(.describeConfigs, kind, name, context) {
                response.results[index] = .init(
                    errorCode: kind.refusal.rawValue, errorMessage: kind.refusal.message,
                    resourceType: requested.resourceType, resourceName: requested.resourceName)
            } else if resource.type == .brokerLogger {
                response.results[index] = BrokerLoggers(view: loop.view).describeLevels(
                    response.results[index], requested.configurationKeys)
            } else if resource.type == .group,
                requested.configurationKeys == [SharePartitionStatus.configKey]
            {
                response.results[index].configs = shareStatus(of: requested.resourceName, context)
            } else if resource.type == .broker,
                requested.configurationKeys == [PartitionTierStatus.configKey]
            {
                response.results[index].configs = tierStatus(context)
            } else if resource.type == .broker,
                requested.configurationKeys == [RecoveryPointStatus.configKey]
            {
                response.results[index].configs = points.status(context)
            } else if resource.type == .broker,
                requested.configurationKeys == [ScrubProgress.configKey]
            {
                response.results[index].configs = scrubStatus(context)
            }
        }
        loop.respond(response, to: context)
    }

    /// Returns an entry for each tiered partition that this node leads and whose topic the caller
    /// may describe.
    private func tierStatus(
        _ context: RequestContext
    ) -> [DescribeConfigsResponse.DescribeConfigsResourceResult] {
        loop.view.tierStatuses(now: context.now.wallMs).compactMap { status in
            let partition = status.partition
            guard loop.allows(.describe, .topic, partition.topic, context, auditsDenial: false)
            else { return nil }
            return .init(
                name: "\(PartitionTierStatus.configKey).\(partition)", value: status.json,
                readOnly: true)
        }
    }

    /// Returns an entry for the scrubber, and for each repair and verdict whose topic the caller
    /// may describe.
    private func scrubStatus(
        _ context: RequestContext
    ) -> [DescribeConfigsResponse.DescribeConfigsResourceResult] {
        let entries = loop.view.scrub?.entries(with: loop.view.damage?.repairs ?? []) {
            loop.allows(.describe, .topic, $0, context, auditsDenial: false)
        }
        return (entries ?? []).map { .init(name: $0.name, value: $0.value, readOnly: true) }
    }

    /// Returns an entry for each loaded share-partition whose topic the caller may describe.
    private func shareStatus(
        of group: String, _ context: RequestContext
    ) -> [DescribeConfigsResponse.DescribeConfigsResourceResult] {
        (loop.view.shares?.cells(of: group) ?? []).compactMap { cell in
            let partition = cell.partition.topicPartition
            guard loop.allows(.describe, .topic, partition.topic, context, auditsDenial: false),
                let report = cell.report(now: context.now)
            else { return nil }
            return .init(
                name: "\(SharePartitionStatus.configKey).\(partition)", value: report.status.json,
                readOnly: true)
        }
    }
}
