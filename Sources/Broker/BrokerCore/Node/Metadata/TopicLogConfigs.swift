import ClusterController
import KafkaConfig
import KafkaRecords
import LogStorage

extension Controller {
    /// Returns the configuration of a topic's logs, derived from its effective configs.
    func logConfig(of topic: String, stores: RemoteStores = RemoteStores()) -> LogConfig {
        let configs = topicConfigs(of: topic)
        var config = LogConfig(
            configs, producerIDExpirationMs: brokerConfigs.number("producer.id.expiration.ms"))
        guard !stores.isEmpty, let mode = tieringMode(of: topic) else { return config }
        let store = if case .readOnly = mode { stores.source } else { stores.own }
        if store != nil { config.tiering = TieringConfig(mode, configs) }
        return config
    }

    /// Returns how a topic uses tiered storage on a node that has the store; `nil` if it does not.
    package func tieringMode(of topic: String) -> TieringConfig.Mode? {
        if TopicName.backedUp.contains(topic) { return .backup }
        if TopicName.neverTiered.contains(topic) { return nil }
        let configs = topicConfigs(of: topic)
        if let source = configs.text("martlet.remote.source.topic") {
            return .readOnly(sourceTopic: source)
        }
        guard configs.flag("remote.storage.enable") else { return nil }
        return configs.list("cleanup.policy").contains("compact") ? .backup : .tiered
    }
}

extension TieringConfig {
    fileprivate init(_ mode: Mode, _ configs: EffectiveTopicConfigs) {
        self.init()
        func local(_ unit: String) -> Int64 {
            let limit = configs.number("local.retention.\(unit)")
            return limit == -2 ? configs.number("retention.\(unit)") : limit
        }
        self.mode = mode
        localRetentionMs = local("ms")
        localRetentionBytes = Int(local("bytes"))
        copyLagMs = configs.number("remote.copy.lag.ms")
        copyLagBytes = Int(configs.number("remote.copy.lag.bytes"))
        isCopyDisabled = configs.flag("remote.log.copy.disable")
        uploadIntervalMs = configs.number("martlet.remote.upload.interval.ms")
    }
}

extension LogConfig {
    fileprivate init(_ configs: EffectiveTopicConfigs, producerIDExpirationMs: Int64) {
        self.init()
        func bytes(_ key: String) -> Int { Int(configs.number(key)) }
        let policies = configs.list("cleanup.policy")
        delete = policies.contains("delete")
        compact = policies.contains("compact")
        isReadOnly = configs.text("martlet.remote.source.topic") != nil
        segmentBytes =
            configs.numberIfSet("internal.segment.bytes").map { Int($0) } ?? bytes("segment.bytes")
        segmentMs = configs.number("segment.ms")
        segmentJitterMs = configs.number("segment.jitter.ms")
        segmentIndexBytes = bytes("segment.index.bytes")
        indexIntervalBytes = bytes("index.interval.bytes")
        retentionMs = configs.number("retention.ms")
        retentionBytes = bytes("retention.bytes")
        maxMessageBytes = bytes("max.message.bytes")
        minInSyncReplicas = bytes("min.insync.replicas")
        minCleanableDirtyRatio = configs.real("min.cleanable.dirty.ratio")
        deleteRetentionMs = configs.number("delete.retention.ms")
        fileDeleteDelayMs = configs.number("file.delete.delay.ms")
        minCompactionLagMs = configs.number("min.compaction.lag.ms")
        maxCompactionLagMs = configs.number("max.compaction.lag.ms")
        leaderThrottled = ThrottledReplicas(configs.list("leader.replication.throttled.replicas"))
        followerThrottled = ThrottledReplicas(
            configs.list("follower.replication.throttled.replicas"))
        timestampType =
            configs.text("message.timestamp.type") == "LogAppendTime" ? .logAppendTime : .createTime
        timestampBeforeMaxMs = configs.number("message.timestamp.before.max.ms")
        timestampAfterMaxMs = configs.number("message.timestamp.after.max.ms")
        self.producerIDExpirationMs = producerIDExpirationMs
        readCompression(configs)
    }

    private mutating func readCompression(_ configs: EffectiveTopicConfigs) {
        guard let name = configs.text("compression.type"), name != "producer" else { return }
        compressionType = name == "uncompressed" ? CompressionType.none : .init(name: name)
        guard let type = compressionType, type != .none, type != .snappy else { return }
        compressionLevel = Int(configs.number("compression.\(name).level"))
    }
}
