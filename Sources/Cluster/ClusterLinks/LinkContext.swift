import ClusterController
import KafkaProtocol
import KafkaWire
import NodeStatus

/// The settings and services that the parts of one link share on one broker.
final class LinkContext {
    /// A topic of the link.
    typealias Topic = (image: TopicImage, state: LinkedTopic)

    let host: any LinkHost
    /// Whether the link is deleted. Its timers then end.
    var isStopped = false
    /// The local topics that had to be empty to be linked, and were not.
    var occupiedTopics: Set<KafkaUUID> = []
    /// The source's last failure to support DescribeAcls, and its time (monotonic ms).
    var unsupportedACLs: (failure: LinkFinding, atMs: Int64)?
    private var lastSettings: LinkSettings
    private let tracksSettings: Bool

    /// The maximum number of steps, and of the partitions that they affect, in one request.
    private static let maxSteps = 200
    private static let maxPartitions = 5000

    /// - Parameter tracksSettings: whether the stored link's settings replace the given ones.
    init(_ settings: LinkSettings, host: any LinkHost, tracksSettings: Bool = false) {
        lastSettings = settings
        self.tracksSettings = tracksSettings
        self.host = host
    }

    /// The current settings, or the last ones of a deleted link.
    var settings: LinkSettings {
        let stored = tracksSettings ? host.configured.links[lastSettings.name] : nil
        if let stored, stored.id == lastSettings.id { lastSettings = stored }
        return lastSettings
    }

    var image: MetadataImage { host.controller.image }
    var nodeID: Int32 { host.controller.settings.nodeID }
    /// The link's topics, by name.
    var states: [String: LinkedTopic] { host.configured.topics(of: settings) }

    /// Whether the link still takes new topics, ACLs and offsets from the source.
    var follows: Bool {
        settings.mode == .copy
            || settings.mode == .promote && states.values.contains { $0.phase.copies }
    }

    /// Returns the topics in some phases, in order of name.
    func topics(where isIncluded: (LinkedTopic.Phase) -> Bool) -> [Topic] {
        let image = image
        return states.filter { isIncluded($0.value.phase) }.sorted { $0.key < $1.key }
            .compactMap { name, state in image.topics[name].map { ($0, state) } }
    }

    /// Runs `body` after a delay, unless the link has been deleted.
    func after(ms: Int64, _ body: @escaping () -> Void) {
        host.after(ms: ms) { [self] in if !isStopped { body() } }
    }

    func log(_ level: LinkLogLevel, _ text: String) { host.log(level, link: settings.name, text) }

    /// Sends steps to the controller, in order. `then` receives the failures, except those of
    /// outdated steps.
    func submit(_ steps: [LinkStep], then: @escaping ([LinkFinding]) -> Void) {
        var chunks: [[LinkStep]] = []
        var partitions = Int.max
        for step in steps {
            let count = max(Int(step.partitions), image.topics[step.topicID]?.partitions.count ?? 0)
            if partitions > Self.maxPartitions - count || chunks.last?.count == Self.maxSteps {
                chunks.append([])
                partitions = 0
            }
            chunks[chunks.count - 1].append(step)
            partitions += count
        }
        gather(chunks, limit: 1, submit(chunk:then:)) { then($0.flatMap { $0 }) }
    }

    private func submit(chunk: [LinkStep], then: @escaping ([LinkFinding]) -> Void) {
        host.submit(LinkStep.request(chunk, of: settings)) { response in
            guard let response else {
                return then([LinkFinding(.unavailable, "", "The controller does not respond.")])
            }
            then(
                zip(chunk, response.responses).compactMap { step, result in
                    let error = KafkaError(code: result.errorCode)
                    if error == .none || error == .invalidUpdateVersion { return nil }
                    let message = result.errorMessage ?? error.message
                    if error.isRetriable { return LinkFinding(.unavailable, step.topic, message) }
                    return step.omission(LinkFinding(.conflict, step.topic, message))
                })
        }
    }

    /// Queries the leaders of some topics, and with `coordinators` also those of the groups.
    func statuses(
        of topics: [Topic], coordinators: Bool = false, then: @escaping (LinkProgress) -> Void
    ) {
        var images = topics.map(\.image)
        if coordinators, let groups = image.topics[TopicName.consumerOffsets] {
            images.append(groups)
        }
        let brokers = Set(images.flatMap { $0.partitions.map(\.leader) }).filter { $0 >= 0 }
        let name = settings.name
        // An empty list would select all partitions, and no link has the groups' topic.
        let names = topics.isEmpty ? [TopicName.consumerOffsets] : topics.map(\.image.name)
        gather(brokers.sorted()) { [host] broker, done in
            host.status(at: broker, link: name, topics: names, then: done)
        } then: { (found: [BrokerLinkStatus?]) in
            then(LinkProgress(found.compactMap { $0 }))
        }
    }
}

/// Runs an operation for each item, at most `limit` at a time, and returns the results in order.
func gather<Item, Value>(
    _ items: [Item], limit: Int = 64,
    _ operation: @escaping (Item, @escaping (Value) -> Void) -> Void,
    then: @escaping ([Value]) -> Void
) {
    var results: [Int: Value] = [:]
    var next = 0
    var isStarting = false
    func start() {
        // An operation may complete immediately, which must not deepen the stack.
        guard !isStarting else { return }
        isStarting = true
        while next < items.count, next - results.count < limit {
            let index = next
            next += 1
            operation(items[index]) { value in
                results[index] = value
                start()
            }
        }
        isStarting = false
        if results.count == items.count { then(items.indices.compactMap { results[$0] }) }
    }
    start()
}

extension Array {
    /// Splits the array into parts of at most `size` elements.
    func chunks(of size: Int) -> [[Element]] {
        stride(from: 0, to: count, by: size).map { Array(self[$0...].prefix(size)) }
    }
}
