import ClusterBalancer
import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaSecurity
import KafkaWire
import NodeStatus

/// One resource of a DescribeConfigs request that names a `StatusKey`. It is authorized by the
/// key's definition, and then passed to its feature.
struct StatusRequest {
    /// The response's part for one resource.
    typealias Result = DescribeConfigsResponse.DescribeConfigsResult

    unowned let loop: BrokerLoop
    let key: StatusKey
    let resource: DescribeConfigsRequest.DescribeConfigsResource
    let context: RequestContext

    /// Returns `nil` if the resource requests ordinary configs. A node without the key's feature
    /// treats the key as an unknown config.
    init?(
        _ resource: DescribeConfigsRequest.DescribeConfigsResource, isOnlyResource: Bool,
        _ context: RequestContext, on loop: BrokerLoop
    ) {
        let key = StatusKey(
            resourceType: resource.resourceType, keys: resource.configurationKeys,
            isOnlyResource: isOnlyResource)
        switch key {
        case nil: return nil
        case .backup? where loop.view.tieringMetrics == nil: return nil
        case .pointStep? where loop.view.tieringMetrics == nil: return nil
        case .comparison? where loop.view.scrub?.comparisons == nil: return nil
        case let key?: self.key = key
        }
        self.loop = loop
        self.resource = resource
        self.context = context
    }

    /// The configuration keys after `key`.
    var arguments: [String] { Array(resource.configurationKeys?.dropFirst() ?? []) }

    /// Completes the resource's result from the view, on any thread. The second argument returns
    /// whether the response may mention a topic.
    typealias Completion = @Sendable (Result, (String) -> Bool) -> Result

    /// The estimated cost of the completion, in the units of `WorkBudget`.
    var work: Int {
        [.tier, .link, .balancer].contains(key) ? loop.view.image.topics.partitionCount : 0
    }

    /// Returns the completion, or `nil` if the feature sends the response itself. Only a key with
    /// arguments may do that, because its resource is the request's only one.
    func serve() -> Completion? {
        func fixed(_ result: Result?) -> Completion? {
            guard let result else { return nil }
            return { _, _ in result }
        }
        if let denial { return fixed(failure(denial)) }
        let view = loop.view
        let entries: @Sendable ((String) -> Bool) -> [StatusEntry]
        switch key {
        case .share: entries = { [shareEntries] _ in shareEntries }
        case .tier:
            entries = { [nowMs = context.now.wallMs] mayDescribe in
                view.tierStatuses(now: nowMs).filter { mayDescribe($0.partition.topic) }.map(
                    \.entry)
            }
        case .scrub:
            var status = view.scrub?.report(with: view.damage?.repairs ?? [])
            status?.hide(unless: mayDescribe)
            entries = { [all = status?.entries ?? []] _ in all }
        case .recoveryPoint: entries = { [recoveryPointEntries] _ in recoveryPointEntries }
        case .link: entries = linkEntries
        case .balancer:
            entries = { [nowMs = context.now.monotonicMs] mayDescribe in
                var status = view.balancerStatus(nowMs: nowMs)
                status?.hide(unless: mayDescribe)
                status?.drainedBrokers = view.image.drainedBrokers
                return status?.entries ?? []
            }
        case .brokerLoad: return fixed(startLoadReport())
        case .linkDryRun: return fixed(startDryRun())
        case .backup, .pointStep: return fixed(startPointWork())
        case .comparison: return fixed(startComparisonStep())
        }
        return { result, mayDescribe in
            var result = result
            result.configs = Self.configs(entries(mayDescribe))
            return result
        }
    }

    private var denial: KafkaError? {
        let definition = key.definition
        let type = ConfigResourceType(rawValue: definition.resource.rawValue)
        let (kind, name) = ConfigResource(type, resource.resourceName).ruled
        if definition.admitsBrokers, permits(.clusterAction) { return nil }
        let isAllowed = definition.needs.allSatisfy { loop.allows($0.acl, kind, name, context) }
        return isAllowed ? nil : kind.refusal
    }

    private var shareEntries: [StatusEntry] {
        (loop.view.shares?.cells(of: resource.resourceName) ?? [])
            .filter { mayDescribe($0.partition.topicPartition.topic) }
            .compactMap { $0.report(now: context.now)?.status.entry }
    }

    /// Responds from an I/O thread, because the report measures the disks.
    private func startLoadReport() -> Result? {
        guard let scope = arguments.first.flatMap(BrokerLoad.Scope.init) else {
            return failure(.invalidRequest, "\(key.rawValue) needs the argument all or moving.")
        }
        let empty = success([])
        loop.inBackground(context) { [view = loop.view, nowMs = context.now.monotonicMs] _ in
            var result = empty
            result.configs = Self.configs(view.load(scope, nowMs: nowMs).entries)
            return DescribeConfigsResponse(results: [result])
        }
        return nil
    }

    /// Returns whether the requester has a permission on the cluster, without auditing a denial.
    func permits(_ operation: ACLOperation) -> Bool {
        loop.allows(operation, .cluster, ACLResource.clusterName, context, auditsDenial: false)
    }

    /// Returns whether the response may mention a topic.
    func mayDescribe(_ topic: String) -> Bool {
        loop.allows(.describe, .topic, topic, context, auditsDenial: false)
    }

    /// Responds to a request that its feature has suspended.
    func complete(_ ticket: WaitTicket, with result: Result, now: ClockReading) {
        loop.completed(ticket, message: DescribeConfigsResponse(results: [result]), now: now)
    }

    /// Returns entries as read-only configs.
    static func configs(_ entries: [StatusEntry]) -> [DescribeConfigsResponse
        .DescribeConfigsResourceResult]
    {
        entries.map { .init(name: $0.name, value: $0.value, readOnly: true) }
    }

    /// Returns a result without an error.
    func success(_ configs: [DescribeConfigsResponse.DescribeConfigsResourceResult]) -> Result {
        Result(
            errorMessage: nil, resourceType: resource.resourceType,
            resourceName: resource.resourceName, configs: configs)
    }

    /// Returns a result without entries. The message defaults to that of the error.
    func failure(_ error: KafkaError, _ message: String? = nil) -> Result {
        Result(
            errorCode: error.rawValue, errorMessage: message ?? error.message,
            resourceType: resource.resourceType, resourceName: resource.resourceName)
    }
}

extension StatusKey.Operation {
    fileprivate var acl: ACLOperation {
        switch self {
        case .alter: .alter
        case .alterConfigs: .alterConfigs
        case .clusterAction: .clusterAction
        case .describeConfigs: .describeConfigs
        }
    }
}
