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
        guard !missing.isEmpty else {
            var response = cluster.metadata(
                request, version: context.apiVersion, lingering: view.lingeringBrokers
            ) {
                !rejected.contains($0)
                    && loop.allows(
                        .describe, .topic, $0, context, auditsDenial: request.topics != nil)
            }
            response.authorize(request, view, context)
            return loop.respond(response, to: context)
        }
        // Check DESCRIBE on each named topic now, because the response is built on the controller
        // thread. A request that auto-creates topics always lists its topics.
        rejected.formUnion(
            (request.topics ?? []).compactMap(\.name).filter {
                !loop.allows(.describe, .topic, $0, context)
            })
        let creation = Self.creation(of: missing, view.controller)
        let work = ControllerWork.createTopics(creation) { [rejected] created, controller in
            let cluster = ClusterView(
                image: controller.image, listener: context.listener,
                clusterID: controller.settings.clusterID,
                controllerID: controller.settings.nodeID)
            var response = cluster.metadata(request, version: context.apiVersion) {
                !rejected.contains($0)
            }
            Self.report(failures: created, in: &response)
            response.authorize(request, view, context)
            return response
        }
        loop.onController(context, work)
    }

    /// Returns the topics that the client may not create.
    private func uncreatable(_ names: [String], _ context: RequestContext) -> UTF8Set {
        let mayCreateAll = loop.allows(
            .create, .cluster, ACLResource.clusterName, context, auditsDenial: false)
        return mayCreateAll
            ? [] : UTF8Set(names.filter { !loop.allows(.create, .topic, $0, context) })
    }

    /// Builds a request that creates topics with the broker's defaults, and coordinator topics with
    /// their coordinators' settings.
    private static func creation(
        of names: [String], _ controller: Controller
    ) -> CreateTopicsRequest {
        var request = CreateTopicsRequest()
        for name in names {
            request.topics.append(
                InternalTopic(named: name).map { controller.creation(of: $0) }
                    ?? .init(name: name, numPartitions: -1, replicationFactor: -1))
        }
        return request
    }

    /// Sets an error for each topic that could not be auto-created: INVALID_TOPIC_EXCEPTION, which
    /// the client does not retry, or the retriable LEADER_NOT_AVAILABLE for any other failure.
    private static func report(failures: CreateTopicsResponse, in response: inout MetadataResponse)
    {
        for topic in failures.topics
        where topic.errorCode != KafkaError.none.rawValue
            && topic.errorCode != KafkaError.topicAlreadyExists.rawValue
        {
            guard
                let index = response.topics.firstIndex(where: {
                    $0.name.hasSameBytes(as: topic.name)
                })
            else { continue }
            let isFinal = topic.errorCode == KafkaError.invalidTopicException.rawValue
            response.topics[index].errorCode =
                isFinal ? topic.errorCode : KafkaError.leaderNotAvailable.rawValue
        }
    }
}

extension BrokerView {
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
        return configs.list("cleanup.policy") != ["compact"]
            && configs.text("martlet.remote.source.topic") == nil
    }
}
