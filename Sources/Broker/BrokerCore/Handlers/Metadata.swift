import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension API {
    /// Auto-creating a missing topic requires CREATE on that topic or on the cluster.
    static let metadata = API(
        MetadataRequest.self,
        needs: .named((.describe, .topic), (.create, .topic), (.create, .cluster))
    ) { MetadataHandler(loop: $0).metadata($1, $2) }
}

/// Metadata (key 3): brokers, topics and leaders. May auto-create the requested topics.
private struct MetadataHandler {
    unowned let loop: any RequestServices

    /// A response with more topics or partitions is built on an I/O thread, so that the event loop
    /// spends no more than about a millisecond on building one.
    private static let maxInlineTopics = 1000
    private static let maxInlinePartitions = 10_000

    func metadata(_ request: MetadataRequest, _ context: RequestContext) {
        let view = loop.view
        let cluster = view.cluster(for: context)
        var missing =
            view.settings.autoCreateTopics
            ? cluster.topicsToCreate(for: request).filter {
                loop.allows(.describe, .topic, $0, context, auditsDenial: false)
            } : []
        var rejected = missing.isEmpty ? [] : uncreatable(missing, context)
        missing.removeAll(where: rejected.contains)
        guard !missing.isEmpty else { return respond(to: request, context, denying: rejected) }
        // Check DESCRIBE on each named topic now, because the response is built on the controller
        // thread. A request that auto-creates topics always lists its topics.
        rejected.formUnion(
            (request.topics ?? []).compactMap(\.name).filter {
                !loop.allows(.describe, .topic, $0, context)
            })
        let creation = CreateTopicsRequest(topics: missing.map(view.controller.autoCreation))
        let work = ControllerWork.createTopics(creation) { [rejected] created, controller in
            let cluster = ClusterView(
                image: controller.image, listener: context.listener,
                clusterID: controller.settings.clusterID,
                controllerID: controller.settings.nodeID)
            var outline = cluster.outline(of: request, version: context.apiVersion) {
                !rejected.contains($0)
            }
            Self.report(failures: created, in: &outline.fields)
            outline.fields.authorize(request, view, context)
            return .response(
                EncodedMetadataResponse(outline, of: cluster, version: context.apiVersion))
        }
        loop.onController(context, work)
    }

    /// Responds from the current view, denying the topics in `rejected`.
    private func respond(
        to request: MetadataRequest, _ context: RequestContext, denying rejected: UTF8Set
    ) {
        let view = loop.view
        let cluster = view.cluster(for: context)
        let version = context.apiVersion
        let auditsDenial = request.topics != nil
        let isLarge = cluster.exceeds(
            maxTopics: Self.maxInlineTopics, maxPartitions: Self.maxInlinePartitions, request,
            version: version)
        // With an audit log, authorize on the event loop, which audits each grant only once for a
        // connection, unless there are more topics than it remembers.
        if isLarge, !view.auditsGrants || view.image.topics.count > Grants.limit {
            return loop.inBackground(context) { _ in
                let permits = view.access(of: context)
                let outline = cluster.outline(of: request, version: version) {
                    !rejected.contains($0) && permits(.describe, .topic, $0, auditsDenial)
                }
                return view.response(outline, to: request, context)
            }
        }
        let outline = cluster.outline(of: request, version: version) {
            !rejected.contains($0)
                && loop.allows(.describe, .topic, $0, context, auditsDenial: auditsDenial)
        }
        guard isLarge else {
            return loop.respond(view.response(outline, to: request, context), to: context)
        }
        loop.inBackground(context) { _ in
            view.response(outline, to: request, context)
        }
    }

    /// Returns the topics that the client may not create.
    private func uncreatable(_ names: [String], _ context: RequestContext) -> UTF8Set {
        let mayCreateAll = loop.allows(
            .create, .cluster, ACLResource.clusterName, context, auditsDenial: false)
        return mayCreateAll
            ? [] : UTF8Set(names.filter { !loop.allows(.create, .topic, $0, context) })
    }

    /// Sets an error for each topic that could not be auto-created: INVALID_TOPIC_EXCEPTION, which
    /// the client does not retry, or the retriable LEADER_NOT_AVAILABLE for any other failure.
    private static func report(failures: CreateTopicsResponse, in response: inout MetadataResponse)
    {
        var errors: UTF8Dictionary<KafkaError> = [:]
        for topic in failures.topics {
            let error = KafkaError(code: topic.errorCode)
            if error == .none || error == .topicAlreadyExists { continue }
            errors[topic.name] = error == .invalidTopicException ? error : .leaderNotAvailable
        }
        for index in response.topics.indices {
            guard let name = response.topics[index].name, let error = errors[name] else { continue }
            response.topics[index].errorCode = error.rawValue
        }
    }
}

extension BrokerView {
    /// Adds the authorized operations, the brokers and the partitions to `outline`.
    fileprivate func response(
        _ outline: MetadataOutline, to request: MetadataRequest, _ context: RequestContext
    ) -> EncodedMetadataResponse {
        var outline = outline
        outline.fields.authorize(request, self, context)
        let cluster = cluster(for: context)
        let version = context.apiVersion
        return metadataCache?.response(
            outline, of: cluster, version: version, lingering: lingeringBrokers)
            ?? EncodedMetadataResponse(
                outline, of: cluster, version: version, lingering: lingeringBrokers)
    }

    /// Returns the cluster metadata with the broker addresses of the listener that received the
    /// request.
    func cluster(for context: RequestContext) -> ClusterView {
        ClusterView(
            image: image, listener: context.listener, clusterID: settings.clusterID,
            controllerID: settings.nodeID.rawValue)
    }

    /// The feature levels in force, in order of name.
    var finalizedFeatures: [(name: String, level: Int16)] {
        guard settings.kraftVersion > 0 else { return image.features.finalized }
        let own = (name: Feature.kraft.rawValue, level: settings.kraftVersion)
        return (image.features.finalized + [own]).sorted { $0.name < $1.name }
    }
    /// The last metadata log offset included in the image.
    var featuresEpoch: Int64 { imageOffset.rawValue }

    /// Returns whether the topic allows DeleteRecords. Compact-only and read-only topics do not.
    func allowsDeleteRecords(topic: String) -> Bool {
        let configs = controller.topicConfigs(of: topic)
        return configs.list(.cleanupPolicy) != ["compact"]
            && configs.text(.martletRemoteSourceTopic) == nil && !image.isLinked(topic)
    }
}
