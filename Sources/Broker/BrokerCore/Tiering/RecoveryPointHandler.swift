import ClusterController
import KafkaProtocol
import KafkaSecurity
import NodeStatus
import RemoteLog
import TieredStorage

/// Serves the DescribeConfigs requests that concern recovery points.
struct RecoveryPointHandler {
    private typealias Entries = Result<[PointProgress.Entry], StoreError>

    unowned let loop: any RequestServices

    /// Responds to a step or a backup request. Returns `false` for any other request.
    func handle(_ request: DescribeConfigsRequest, _ context: RequestContext) -> Bool {
        guard loop.view.tieringMetrics != nil, request.resources.count == 1,
            let resource = request.resources.first, let keys = resource.configurationKeys,
            resource.resourceType == ConfigResourceType.broker.rawValue,
            keys.first == PointStep.configKey || keys.first == RecoveryPointStatus.backupKey
        else { return false }
        func response(
            _ error: KafkaError, _ message: String? = nil, _ entries: [PointProgress.Entry] = []
        ) -> DescribeConfigsResponse {
            DescribeConfigsResponse(results: [
                .init(
                    errorCode: error.rawValue, errorMessage: message,
                    resourceType: resource.resourceType, resourceName: resource.resourceName,
                    configs: entries)
            ])
        }
        let isAllowed = allows(keys.first == PointStep.configKey ? .clusterAction : .alter, context)
        guard isAllowed, let work = Self.work(for: keys) else {
            let error: KafkaError = isAllowed ? .invalidRequest : .clusterAuthorizationFailed
            loop.respond(response(error, error.message), to: context)
            return true
        }
        let ticket = loop.suspend(context)
        loop.onTiering(until: context.now.deadline(afterMs: PointStep.timeoutMs), work) {
            result, now in
            let message =
                switch result {
                case .success(let entries)?: response(.none, nil, entries)
                case .failure(let error)?: response(.operationNotAttempted, error.description)
                case nil: response(.requestTimedOut, KafkaError.requestTimedOut.message)
                }
            loop.completed(ticket, message: message, now: now)
        }
        return true
    }

    /// Returns the status, if this broker takes the points.
    func status(_ context: RequestContext) -> [PointProgress.Entry] {
        var status = loop.view.tieringMetrics?.recoveryPoint(atMs: context.now.monotonicMs)
        // A problem can name any topic, as DescribeLogDirs does.
        if status?.problem != nil, !allows(.describe, context, auditsDenial: false) {
            status?.problem = "the reason is in the broker's log"
        }
        return Self.entries(status)
    }

    private func allows(
        _ operation: ACLOperation, _ context: RequestContext, auditsDenial: Bool = true
    ) -> Bool {
        let (kind, name) = ConfigResource.allBrokers.ruled
        return loop.allows(operation, kind, name, context, auditsDenial: auditsDenial)
    }

    private static func work(for keys: [String]) -> NodeTiering.Call<Entries>? {
        if keys.first == PointStep.configKey {
            guard let step = PointStep(keys) else { return nil }
            return { tiering, done in
                tiering.points.perform(step) { done($0.map(\.entries)) }
            }
        }
        guard keys.count == 2, keys[1].utf8.count <= RecoveryPoints.maxRequestIDBytes else {
            return nil
        }
        return { tiering, done in
            let status = tiering.points.request(keys[1])
            let waiting = tiering.points.waitingFor.map {
                [PointProgress.Entry(name: "waitingFor", value: $0, readOnly: true)]
            }
            done(status.map { entries($0) + (waiting ?? []) })
        }
    }

    private static func entries(_ status: RecoveryPointStatus?) -> [PointProgress.Entry] {
        status.map { [.init(name: RecoveryPointStatus.configKey, value: $0.json, readOnly: true)] }
            ?? []
    }
}
