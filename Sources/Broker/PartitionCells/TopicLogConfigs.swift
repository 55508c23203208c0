import ClusterController
import KafkaConfig
import KafkaRecords
import LogStorage

extension Controller {
    /// Returns the configuration of a topic's logs, derived from its effective configs.
    package func logConfig(of topic: String, stores: RemoteStores = RemoteStores()) -> LogConfig {
        let configs = topicConfigs(of: topic)
        var config = LogConfig(
            configs, producerIDExpirationMs: brokerConfigs.number(.producerIDExpirationMs))
        let isFrozen =
            configs.flag(.martletReadOnly) || configs.numberIfSet(.martletRemoteDeleting) != nil
        config.access = access(to: topic, isFrozen: isFrozen)
        if image.configs.tableTopics.contains(topic) {
            config.tableWaitMs = configs.number(.martletTableRetentionWaitMs)
        }
        guard !stores.isEmpty, let mode = tieringMode(of: topic) else { return config }
        let store = if case .readOnly = mode { stores.source } else { stores.own }
        if store != nil { config.tiering = TieringConfig(mode, configs) }
        // Records that name a new schema may be uploaded long before the next recovery point.
        if topic == TopicName.schemas, let interval = config.tiering?.uploadIntervalMs {
            config.tiering?.uploadIntervalMs = min(interval, 1000)
        }
        return config
    }

    private func access(to topic: String, isFrozen: Bool) -> LogAccess {
        guard image.isLinked(topic) else { return isFrozen ? .frozen : .writable }
        guard let state = image.linkState(of: topic) else {
            return .copy(link: "", isPromoting: false)
        }
        guard state.phase.isCopy else { return .sealed(link: state.link) }
        return .copy(
            link: state.link, isPromoting: state.phase != .copying && state.phase != .aligning)
    }

    /// Returns how a topic uses tiered storage on a node that has the store; `nil` if it does not.
    package func tieringMode(of topic: String) -> TieringConfig.Mode? {
        if TopicName.backedUp.contains(topic) { return .backup }
        if TopicName.neverTiered.contains(topic) { return nil }
        let configs = topicConfigs(of: topic)
        if let source = configs.text(.martletRemoteSourceTopic) {
            return .readOnly(sourceTopic: source)
        }
        guard configs.flag(.remoteStorageEnable) else { return nil }
        return configs.list(.cleanupPolicy).contains("compact") ? .backup : .tiered
    }
}

extension TieringConfig {
    fileprivate init(_ mode: Mode, _ configs: EffectiveTopicConfigs) {
        self.init()
        func local(_ key: ConfigKey<Int64>, or total: ConfigKey<Int64>) -> Int64 {
            let limit = configs.number(key)
            return limit == -2 ? configs.number(total) : limit
        }
        self.mode = mode
        localRetentionMs = local(.localRetentionMs, or: .retentionMs)
        localRetentionBytes = Int(local(.localRetentionBytes, or: .retentionBytes))
        copyLagMs = configs.number(.remoteCopyLagMs)
        copyLagBytes = Int(configs.number(.remoteCopyLagBytes))
        isCopyDisabled = configs.flag(.remoteLogCopyDisable)
        uploadIntervalMs = configs.number(.martletRemoteUploadIntervalMs)
    }
}

extension LogConfig {
    fileprivate init(_ configs: EffectiveTopicConfigs, producerIDExpirationMs: Int64) {
        self.init()
        func bytes(_ key: ConfigKey<Int64>) -> Int { Int(configs.number(key)) }
        let policies = configs.list(.cleanupPolicy)
        delete = policies.contains("delete")
        compact = policies.contains("compact")
        isReadOnly = configs.text(.martletRemoteSourceTopic) != nil
        segmentBytes =
            configs.numberIfSet(.internalSegmentBytes).map { Int($0) } ?? bytes(.segmentBytes)
        segmentMs = configs.number(.segmentMs)
        segmentJitterMs = configs.number(.segmentJitterMs)
        segmentIndexBytes = bytes(.segmentIndexBytes)
        indexIntervalBytes = bytes(.indexIntervalBytes)
        retentionMs = configs.number(.retentionMs)
        retentionBytes = bytes(.retentionBytes)
        maxMessageBytes = bytes(.maxMessageBytes)
        minInSyncReplicas = bytes(.minInsyncReplicas)
        minCleanableDirtyRatio = configs.real(.minCleanableDirtyRatio)
        deleteRetentionMs = configs.number(.deleteRetentionMs)
        fileDeleteDelayMs = configs.number(.fileDeleteDelayMs)
        minCompactionLagMs = configs.number(.minCompactionLagMs)
        maxCompactionLagMs = configs.number(.maxCompactionLagMs)
        leaderThrottled = ThrottledReplicas(configs.list(.leaderReplicationThrottledReplicas))
        followerThrottled = ThrottledReplicas(
            configs.list(.followerReplicationThrottledReplicas))
        timestampType =
            configs.text(.messageTimestampType) == "LogAppendTime" ? .logAppendTime : .createTime
        timestampBeforeMaxMs = configs.number(.messageTimestampBeforeMaxMs)
        timestampAfterMaxMs = configs.number(.messageTimestampAfterMaxMs)
        self.producerIDExpirationMs = producerIDExpirationMs
        readCompression(configs)
    }

    private mutating func readCompression(_ configs: EffectiveTopicConfigs) {
        guard let name = configs.text(.compressionType), name != "producer" else { return }
        compressionType = name == "uncompressed" ? CompressionType.none : .init(name: name)
        switch compressionType {
        case .gzip: compressionLevel = Int(configs.number(.compressionGzipLevel))
        case .lz4: compressionLevel = Int(configs.number(.compressionLz4Level))
        case .zstd: compressionLevel = Int(configs.number(.compressionZstdLevel))
        default: break
        }
    }
}
