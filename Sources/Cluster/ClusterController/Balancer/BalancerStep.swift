import KafkaConfig
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire
import NodeStatus

/// The moves that the balancer wants in progress. The controller cancels its other moves, and
/// starts the new ones that are still safe in its own, newer metadata.
package struct BalancerStep: Equatable, Sendable {
    /// The key that carries a step in IncrementalAlterConfigs. It is not stored.
    static let key = "martlet.balance.step"

    /// The broker that sends the step.
    package var broker: Int32
    /// The state that the broker has read, with the moves that it wants instead.
    package var state: BalancerState
    /// The offline brokers that have been away long enough to be replaced.
    package var gone: [Int32] = []
    /// Whether the state is deleted once it has no moves, because the balancer is not on.
    package var isLast = false

    /// Creates a step.
    package init(broker: Int32, state: BalancerState) {
        self.broker = broker
        self.state = state
    }

    /// Parses a step. Returns `nil` if it is malformed.
    package init?(json: String) {
        guard let fields = JSONFields(json), let broker: Int32 = fields.number("broker"),
            let state = BalancerState(JSONFields(value: fields["state"]))
        else { return nil }
        self.init(broker: broker, state: state)
        gone = fields.numbers("gone")
        isLast = fields.flag("isLast")
    }

    /// The step as a JSON object.
    package var json: String {
        JSONValue.members([
            "broker": .integer(broker), "state": state.json, "gone": .integers(gone),
            "isLast": .boolean(isLast),
        ]).description
    }

    /// The request that passes the step to the controller.
    package var request: IncrementalAlterConfigsRequest {
        IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: ConfigResourceType.broker.rawValue, resourceName: "",
                configs: [.init(name: Self.key, configOperation: 0, value: json)])
        ])
    }
}

extension IncrementalAlterConfigsRequest {
    /// Whether the request carries a `BalancerStep` and nothing else.
    package var isBalancerStep: Bool {
        resources.count == 1 && resources[0].configs.map(\.name) == [BalancerStep.key]
            && resources[0].resourceType == ConfigResourceType.broker.rawValue
    }
}

extension Controller {
    /// Handles a request for which `isBalancerStep` holds. All of its records form one batch.
    ///
    /// Errors: CLUSTER_AUTHORIZATION_FAILED, INVALID_REQUEST, and INVALID_UPDATE_VERSION if the
    /// state or the balancing broker has changed.
    package func takeBalancerStep(
        _ request: IncrementalAlterConfigsRequest, allows: AccessCheck
    ) -> Decision<IncrementalAlterConfigsResponse> {
        let resource = request.resources[0]
        var result = IncrementalAlterConfigsResponse.AlterConfigsResourceResponse(
            errorMessage: nil, resourceType: resource.resourceType,
            resourceName: resource.resourceName)
        var records: [MetadataRecord] = []
        do throws(DecisionFailure) {
            guard allows(.clusterAction, .cluster, ACLResource.clusterName, true) else {
                throw .init(.clusterAuthorizationFailed)
            }
            guard let step = resource.configs[0].value.flatMap(BalancerStep.init(json:)) else {
                throw .init(.invalidRequest, "The balancer's step is malformed.")
            }
            records = try self.records(of: step)
        } catch {
            result.errorCode = error.error.rawValue
            result.errorMessage = error.message ?? error.error.message
        }
        return Decision(
            IncrementalAlterConfigsResponse(responses: [result]),
            records: request.validateOnly ? [] : records)
    }

    private func records(of step: BalancerStep) throws(DecisionFailure) -> [MetadataRecord] {
        let stored = BalancerState(image)
        let current = stored ?? BalancerState()
        guard step.state.revision == current.revision, step.broker == image.balancingBroker else {
            throw .init(.invalidUpdateVersion)
        }
        var changes = MoveChanges(self)
        let wanted = Dictionary(uniqueKeysWithValues: step.state.moves.map { ($0.partition, $0) })
        for move in current.moves {
            changes.follow(move, bytesPerSecond: wanted[move.partition]?.bytesPerSecond)
        }
        let known = Set(current.moves.map(\.partition))
        let new = step.state.moves.filter { !known.contains($0.partition) }
        if !new.isEmpty, mayStartMoves(besides: current, gone: step.gone) {
            for move in new { changes.start(move) }
        }
        var next = current
        next.moves = changes.running
        guard next.json.description.utf8.count < JSONFields.maxBytes - Self.counterDigits else {
            throw .init(.invalidRequest, "The balancer's step has too many moves.")
        }
        if step.isLast, next.moves.isEmpty {
            let deletion = ConfigRecord(.allBrokers, BalancerState.key.name, nil)
            return changes.records + [.configRecord(deletion)]
        }
        return changes.records + (next == stored ? [] : [next.nextRecord()])
    }

    /// The bytes by which the counters of a stored state may still grow.
    private static let counterDigits = 40

    /// Repeats the balancer's checks of the whole cluster, which its broker made on older metadata.
    private func mayStartMoves(besides state: BalancerState, gone: [Int32]) -> Bool {
        let configs = image.configs[.allBrokers]
        guard configs.text(.martletBalance) ?? "on" == "on",
            configs.flagIfSet(.martletBalancePaused) != true,
            node(lacking: SupportedFeatures.balancer) == nil,
            image.reassignmentCount(besides: state) == 0
        else { return false }
        let offline = Set(image.brokers.values.lazy.filter { !$0.isActive }.map(\.id))
        let unexpected = offline.subtracting(gone).subtracting(image.brokersMarkedForRemoval)
        return image.topics.firstWithReplicas(among: unexpected) == nil
    }

    /// Returns the records that make the balancer wait after an operator's reassignment, and give
    /// up the partitions that it names.
    func recordsYielding(to response: AlterPartitionReassignmentsResponse) -> [MetadataRecord] {
        guard var state = BalancerState(image) else { return [] }
        var taken: Set<BalancedPartition> = []
        for topic in response.responses {
            guard let id = image.topics.id(of: topic.name) else { continue }
            for result in topic.partitions where result.errorCode == KafkaError.none.rawValue {
                taken.insert(BalancedPartition(topicID: id, index: result.partitionIndex))
            }
        }
        guard !taken.isEmpty else { return [] }
        state.moves.removeAll { taken.contains($0.partition) }
        state.interventions += 1
        return [state.nextRecord()]
    }

    /// Validates an operator's change of the balancer's keys.
    func checkBalancerKeys(
        _ configs: ConfigSet, of resource: ConfigResource
    ) throws(DecisionFailure) {
        let existing = image.configs[resource]
        let keys = BrokerConfigs.balancer.map(\.name) + [BalancerStep.key]
        let changed = keys.filter { configs[$0] != existing[$0] }
        for key in changed {
            if key == BalancerState.key.name || key == BalancerStep.key {
                throw .init(
                    .invalidRequest, "\(key) is maintained by the controller and cannot be altered."
                )
            }
            if resource != .allBrokers, configs[key] != nil {
                throw .init(
                    .invalidRequest,
                    "\(key) applies to the whole cluster. Set it as a default of all brokers, "
                        + "with --entity-default.")
            }
        }
        let key = ConfigKey.martletBalanceRemoveBrokers
        guard changed.contains(key.name),
            let entry = configs.listIfSet(key)?.first(where: { Int32($0) ?? -1 < 0 })
        else { return }
        throw .init(
            .invalidRequest, "Invalid value \(entry) in \(key.name): expected a list of broker IDs."
        )
    }
}

extension Controller {
    /// Returns a placer without the brokers that are marked for removal, if the others suffice. A
    /// mark must not prevent the creation of a topic, least of all an internal one.
    func preferringStayingBrokers(_ placer: ReplicaPlacer, replicas: Int) -> ReplicaPlacer {
        guard !image.brokersMarkedForRemoval.isEmpty else { return placer }
        let staying = image.stayingBrokers
        return staying.count { !$0.isFenced } >= replicas ? ReplicaPlacer(staying) : placer
    }
}
