import BrokerMetrics
import ClusterController
import ClusterPeers
import KafkaConfig
import KafkaCoordinators
import KafkaSecurity
import KafkaWire
import MetadataQuorum
import PartitionCells
import ShareLeaders
import TieredStorage

/// Builds the views for the event loops, and keeps the state that successive views share.
final class ViewBuilder {
    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let quorum: QuorumReplica
    private let logs: LocalLogs
    private let coordinators: NodeCoordinators
    private let expiryClock: ExpiryClock
    private let scrub: ScrubProgress
    /// The clients' quota usage.
    private let clientQuotas: ClientQuotas
    private let shares: ShareRegistry
    /// The authorizer for the ACLs last published; `nil` after the ACLs change.
    private var authorizer: Authorizer?
    /// The cached settings; `nil` after configs or features change.
    private var knownSettings: (broker: BrokerSettings, coordination: CoordinationSettings)?
    /// The level of `kraft.version` last published.
    private var kraftVersion: Int16 = 0
    private var lingering = LingeringBrokers()
    /// The parsed links; `nil` until the first view.
    private var links: ConfiguredLinks?
    private var linkBoard: LinkBoard?
    private var balancer: BalancerView?
    private var isBalancerOutdated = true
    /// The last reported `min.insync.replicas` that overrides the static one.
    private var reportedMinISR: Int64?

    init(
        _ context: NodeContext, metadata: CommittedMetadata, quorum: QuorumReplica, logs: LocalLogs,
        coordinators: NodeCoordinators
    ) {
        self.context = context
        self.metadata = metadata
        self.quorum = quorum
        self.logs = logs
        self.coordinators = coordinators
        let configs = metadata.controller.brokerConfigs
        let environment = context.environment
        shares = ShareRegistry(configs, makeLock: environment.makeLock)
        clientQuotas = ClientQuotas(
            configs, items: environment.items, makeLock: environment.makeLock)
        scrub = ScrubProgress(context.options, environment)
        expiryClock = ExpiryClock(environment, now: context.clock())
    }

    /// Drops the cached values that a metadata change affects.
    func apply(_ delta: MetadataDelta, since before: MetadataImage) {
        if delta.acls { authorizer = nil }
        if !delta.configs.isEmpty { links?.update(delta.configs, in: metadata.image) }
        let changesOwnConfigs = delta.configs.contains(where: context.appliesToThisBroker)
        if delta.features || changesOwnConfigs
            || delta.configs.contains(where: { $0.type == .clientMetrics })
        {
            knownSettings = nil
        }
        if changesOwnConfigs || delta.balancer { isBalancerOutdated = true }
        if changesOwnConfigs { reportSkippedConfigs() }
        if kraftVersion != quorum.committedKRaftVersion {
            kraftVersion = quorum.committedKRaftVersion
            logs.publish()
        }
        guard !delta.isEmpty else { return }
        lingering.update(
            delta.brokers, before: before, after: metadata.image, now: context.clock().monotonicMs)
    }

    /// Reports broker configs that are set, but that this node does not apply.
    private func reportSkippedConfigs() {
        let configs = metadata.controller.brokerConfigs
        let names = configs.ignoredKeys
        if !names.isEmpty { context.report(.config(.notApplied(names))) }
        // The controller stores its first value as a dynamic one (KIP-966), which surprises users.
        let inEffect = configs.number(.minInsyncReplicas)
        guard let configured = context.options.staticConfigs.numberIfSet(.minInsyncReplicas),
            exchange(&reportedMinISR, with: inEffect) != inEffect, configured != inEffect
        else { return }
        context.report(.config(.minISROverridden(configured: configured, inEffect: inEffect)))
    }

    /// When `timersDue` next has work, in monotonic ms; `.max` if it has none.
    var nextDeadline: Int64 { lingering.nextExpiry }

    /// Stops listing the brokers that have been fenced for long enough.
    func timersDue(now: Int64) {
        if lingering.expire(now: now) { logs.publish() }
    }

    /// Returns a view of the current state.
    func makeView(
        activeController: ControllerLocation, heartbeats: HeartbeatInbox?, brokerEpoch: Int64,
        history: HistoryPosition, isIsolated: Bool
    ) -> BrokerView {
        var settings = viewSettings(brokerEpoch: brokerEpoch)
        settings.broker.isIsolated = isIsolated
        let table = logs.table
        let environment = context.environment
        let links = self.links ?? ConfiguredLinks(metadata.image)
        self.links = links
        if linkBoard == nil, !links.links.isEmpty || !links.unreadable.isEmpty {
            linkBoard = LinkBoard(lock: environment.makeLock())
        }
        if exchange(&isBalancerOutdated, with: false) {
            balancer = BalancerView(metadata.controller) { context.balancerBoard }
        }
        return BrokerView(
            controller: metadata.controller, activeController: activeController,
            heartbeats: heartbeats, imageOffset: metadata.lastOffset, settings: settings.broker,
            directories: context.directories, logLevels: environment.logLevels,
            withdrawals: environment.withdrawals,
            directoryIDs: context.directories.all.reduce(into: [:]) { $0[$1.path] = $1.id },
            otherVoters: otherVoters,
            topics: table.topics, idsByName: table.idsByName, lingeringBrokers: lingering.ids,
            hasOfflineDirectories: context.directories.all.contains { !$0.isOnline },
            fetchers: table.fetchers, quotas: table.quotas, damage: table.damage,
            expiryClock: expiryClock, scrub: scrub, clientQuotas: clientQuotas,
            authorizer: currentAuthorizer(), audit: environment.audit,
            auditsGrants: environment.auditsGrants,
            coordinators: coordinators.cells, shares: shares, resuming: table.resuming,
            reducing: table.reducing,
            tieringMetrics: table.tieringMetrics,
            history: history, topicChanges: coordinators.topicChanges,
            metadataCache: MetadataCache(lock: environment.makeLock()),
            coordination: settings.coordination, links: links, linkBoard: linkBoard,
            balancer: balancer, items: environment.items)
    }

    private var otherVoters: [(id: BrokerID, endpoint: PeerEndpoint)] {
        quorum.voters.ids.filter { $0 != context.options.nodeID }.compactMap { id in
            quorum.endpoint(of: id).map {
                (id, PeerEndpoint(host: $0.host, port: $0.port, isController: true))
            }
        }
    }

    /// Returns the authorizer for the committed ACLs, rebuilding it if they have changed.
    private func currentAuthorizer() -> Authorizer? {
        authorizer = authorizer ?? metadata.controller.makeAuthorizer()
        return authorizer
    }

    private func viewSettings(brokerEpoch: Int64) -> (
        broker: BrokerSettings, coordination: CoordinationSettings
    ) {
        var settings =
            knownSettings ?? (makeSettings(brokerEpoch), CoordinationSettings(metadata.controller))
        settings.broker.replication.brokerEpoch = brokerEpoch
        settings.broker.kraftVersion = quorum.committedKRaftVersion
        knownSettings = settings
        return settings
    }

    private func makeSettings(_ brokerEpoch: Int64) -> BrokerSettings {
        let configs = metadata.controller.brokerConfigs
        context.directories.space.configure(minFreeBytes: configs.number(.martletDiskMinFreeBytes))
        context.environment.items.configure(configs)
        func number(_ key: ConfigKey<Int64>) -> Int32 { Int32(clamping: configs.number(key)) }
        var settings = BrokerSettings(
            nodeID: context.options.nodeID, clusterID: metadata.controller.settings.clusterID,
            durability: context.options.durability,
            fetchMaxBytes: number(.fetchMaxBytes),
            autoCreateTopics: configs.flag(.autoCreateTopicsEnable),
            maxPartitionsPerResponse: number(.maxRequestPartitionSizeLimit),
            replication: ReplicationSettings(metadata.controller, brokerEpoch: brokerEpoch),
            supportedFeatures: metadata.supportedFeatures.map {
                .init(name: $0.name, minimum: $0.min, maximum: $0.max)
            })
        settings.wantsClientMetrics = !metadata.image.configs.resources(of: .clientMetrics).isEmpty
        return settings
    }
}
