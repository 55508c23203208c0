import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire

extension API {
    static let alterConfigs = API(
        AlterConfigsRequest.self, needs: alteredConfigs, isDecidedByController: true
    ) { AlterConfigsHandler(loop: $0, validator: $0.securityConfigValidator).alterConfigs($1, $2) }
    static let incrementalAlterConfigs = API(
        IncrementalAlterConfigsRequest.self, needs: alteredConfigs, isDecidedByController: true
    ) { AlterConfigsHandler(loop: $0, validator: $0.securityConfigValidator).alterConfigs($1, $2) }
    /// Broker configs are authorized against the cluster resource.
    private static let alteredConfigs = Access.named(
        (.alterConfigs, .topic), (.alterConfigs, .group), (.alterConfigs, .cluster))
}

/// Returns the reason why a node cannot switch to the given dynamic configs, or `nil` if it can.
/// It reads files, so it runs on an I/O thread.
public typealias SecurityConfigValidator = @Sendable (DynamicSecurityConfigs) -> String?

/// AlterConfigs (33) and IncrementalAlterConfigs (44). The active controller handles everything
/// except this broker's log levels.
///
/// Only a broker knows its own configuration file. Clients send a broker's configs to that broker
/// in a separate request, so it validates them first, as Apache Kafka's brokers do.
private struct AlterConfigsHandler {
    unowned let loop: any RequestServices
    let validator: SecurityConfigValidator?

    func alterConfigs(_ request: IncrementalAlterConfigsRequest, _ context: RequestContext) {
        if let response = BrokerLoggers(view: loop.view).alterLevels(request, context) {
            return loop.respond(response, to: context)
        }
        if request.altersLinks { return loop.toController(request, context) }
        var trial = request
        trial.validateOnly = false
        route(request, request.resources.map { ($0.resourceType, $0.resourceName) }, context) {
            loop.view.controller.incrementalAlterConfigs(
                trial, allows: loop.view.access(of: context))
        }
    }

    func alterConfigs(_ request: AlterConfigsRequest, _ context: RequestContext) {
        var trial = request
        trial.validateOnly = false
        route(request, request.resources.map { ($0.resourceType, $0.resourceName) }, context) {
            loop.view.controller.alterConfigs(trial, allows: loop.view.access(of: context))
        }
    }

    /// Validates a request's broker configs on this node, then passes it to the active controller.
    ///
    /// - Parameter dryRun: computes the response and records from this node's metadata.
    private func route<Request: ControllerRequest>(
        _ request: Request, _ resources: [(type: Int8, name: String)], _ context: RequestContext,
        dryRun: () -> Decision<Request.Response>
    ) where Request.Response: ConfigChangeResponse {
        if areOwn(resources) {
            let response = dryRun().response
            if response.responses.contains(where: { $0.errorCode != 0 }) {
                return loop.respond(response, to: context)
            }
        }
        guard resources.contains(where: { $0.type == Self.brokerType }) else {
            return loop.toController(request, context)
        }
        let decision = dryRun()
        if context.serves == .controller, context.envelope == nil, addsCordon(decision.records) {
            var response = decision.response
            response.responses.fail(
                .invalidConfig,
                message: "A controller can only remove entries from cordoned.log.dirs, because it "
                    + "does not know a broker's directories. Send the change to the broker.")
            return loop.respond(response, to: context)
        }
        validateSecurity(of: request, decision.records, context) { reason in
            // No part of the request is applied, so every resource fails.
            var response = decision.response
            response.responses.fail(.invalidRequest, message: reason)
            return response
        }
    }

    private static let brokerType = ConfigResourceType.broker.rawValue

    /// Returns whether `records` add an entry to a broker's `cordoned.log.dirs`.
    private func addsCordon(_ records: [MetadataRecord]) -> Bool {
        records.contains { change in
            guard case .configRecord(let record) = change, record.resourceType == Self.brokerType
            else { return false }
            let resource = ConfigResource(.broker, record.resourceName)
            let before = loop.view.controller.image.configs[resource]
            let after = before.applying([change], of: resource)
            return !Set(after.listIfSet(.cordonedLogDirs) ?? [])
                .isSubset(of: before.listIfSet(.cordonedLogDirs) ?? [])
        }
    }

    /// Passes `request` to the controller unless its `records` would give a broker unusable TLS or
    /// SASL settings. Only the broker itself can check that, because the stores are its files.
    private func validateSecurity(
        of request: some ControllerRequest, _ records: [MetadataRecord], _ context: RequestContext,
        rejection: @escaping (String) -> any KafkaMessage
    ) {
        let own = ConfigResource.broker(loop.view.settings.nodeID.rawValue)
        for case .configRecord(let record) in records
        where record.resourceType == Self.brokerType && record.resourceName != own.name
            && needsItsBroker(record, context)
        {
            let reason =
                "Unexpected broker id, expected \(own.name), but received \(record.resourceName): "
                + "send changes of \(record.name) to that broker"
            return loop.respond(rejection(reason), to: context)
        }
        let configs = loop.view.controller.image.configs
        let next = DynamicSecurityConfigs(
            own: configs[own].applying(records, of: own), defaults: configs[.allBrokers],
            file: loop.view.controller.settings.staticConfigs)
        // Setting a store's key to its current value makes the broker read the file again.
        let setsStore = records.contains {
            guard case .configRecord(let record) = $0 else { return false }
            return record.resourceName == own.name && BrokerConfigs.isListenerStoreKey(record.name)
        }
        guard let validate = validator,
            setsStore || next != loop.view.controller.brokerConfigs.security
        else { return loop.toController(request, context) }
        loop.inBackground({ _ in validate(next) }) { (problem: String?, now) in
            guard loop.isConnected(context) else { return }
            if let problem { return loop.respond(rejection(problem), to: context) }
            loop.toController(request, context.at(now))
        }
    }

    /// Returns whether only the broker that a record names may accept it. Any node accepts a
    /// deletion for a broker that is down, which that deletion may repair.
    private func needsItsBroker(_ record: ConfigRecord, _ context: RequestContext) -> Bool {
        guard let id = Int32(record.resourceName) else { return false }
        if BrokerConfigs.isListenerStoreKey(record.name) {
            return context.serves == .broker && record.value != nil
        }
        return
            (DynamicSecurityConfigs.listenerKeys.contains(record.name)
            || DynamicSecurityConfigs.isProviderKey(record.name))
            && context.envelope == nil
            && (record.value != nil || loop.view.image.brokers[id]?.isFenced == false)
    }

    /// Returns whether all resources are this broker and the active controller is not on this node.
    private func areOwn(_ resources: [(type: Int8, name: String)]) -> Bool {
        let own = ConfigResource.broker(loop.view.settings.nodeID.rawValue)
        return loop.view.activeController != .here && !resources.isEmpty
            && resources.allSatisfy { $0.type == own.type.rawValue && $0.name == own.name }
    }
}

/// A response to AlterConfigs or IncrementalAlterConfigs, with one result for each resource.
private protocol ConfigChangeResponse {
    associatedtype Item: ResponseItem
    var responses: [Item] { get set }
}
extension AlterConfigsResponse: ConfigChangeResponse {}
extension IncrementalAlterConfigsResponse: ConfigChangeResponse {}
