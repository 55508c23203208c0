// Generated from Definitions/ by `make generate` (ConfigKeyTests): do not edit.

extension ConfigKey<Bool> {
    public static var autoCreateTopicsEnable: Self { Self("auto.create.topics.enable") }
    public static var autoLeaderRebalanceEnable: Self { Self("auto.leader.rebalance.enable") }
    public static var consumerAssignorOffloadEnable: Self {
        Self("consumer.assignor.offload.enable")
    }
    public static var controlledShutdownEnable: Self { Self("controlled.shutdown.enable") }
    public static var controllerQuorumAutoJoinEnable: Self {
        Self("controller.quorum.auto.join.enable")
    }
    public static var deleteTopicEnable: Self { Self("delete.topic.enable") }
    public static var errorsDeadletterqueueAutoCreateTopicsEnable: Self {
        Self("errors.deadletterqueue.auto.create.topics.enable")
    }
    public static var errorsDeadletterqueueCopyRecordEnable: Self {
        Self("errors.deadletterqueue.copy.record.enable")
    }
    public static var errorsDeadletterqueueGroupEnable: Self {
        Self("errors.deadletterqueue.group.enable")
    }
    public static var followerFetchLastTieredOffsetEnable: Self {
        Self("follower.fetch.last.tiered.offset.enable")
    }
    public static var groupConsumerAssignorOffloadEnable: Self {
        Self("group.consumer.assignor.offload.enable")
    }
    public static var groupShareAssignorOffloadEnable: Self {
        Self("group.share.assignor.offload.enable")
    }
    public static var groupStreamsAssignorOffloadEnable: Self {
        Self("group.streams.assignor.offload.enable")
    }
    public static var logCleanerEnable: Self { Self("log.cleaner.enable") }
    public static var logPreallocate: Self { Self("log.preallocate") }
    public static var martletConnectEnabled: Self { Self("martlet.connect.enabled") }
    public static var martletGatewayReadOnly: Self { Self("martlet.gateway.read.only") }
    public static var martletReadOnly: Self { Self("martlet.read.only") }
    public static var martletRemoteNewTopics: Self { Self("martlet.remote.new.topics") }
    public static var martletRemoteResumeEnable: Self { Self("martlet.remote.resume.enable") }
    public static var martletShareFairnessEnable: Self { Self("martlet.share.fairness.enable") }
    public static var preallocate: Self { Self("preallocate") }
    public static var remoteLogCopyDisable: Self { Self("remote.log.copy.disable") }
    public static var remoteLogDeleteOnDisable: Self { Self("remote.log.delete.on.disable") }
    public static var remoteLogStorageSystemEnable: Self {
        Self("remote.log.storage.system.enable")
    }
    public static var remoteStorageEnable: Self { Self("remote.storage.enable") }
    public static var saslOauthbearerAllowUnverifiedAudience: Self {
        Self("sasl.oauthbearer.allow.unverified.audience")
    }
    public static var saslOauthbearerAllowUnverifiedIssuer: Self {
        Self("sasl.oauthbearer.allow.unverified.issuer")
    }
    public static var saslOauthbearerAssertionClaimJtiInclude: Self {
        Self("sasl.oauthbearer.assertion.claim.jti.include")
    }
    public static var shareAssignorOffloadEnable: Self { Self("share.assignor.offload.enable") }
    public static var shareRenewAcknowledgeEnable: Self { Self("share.renew.acknowledge.enable") }
    public static var sslAllowDnChanges: Self { Self("ssl.allow.dn.changes") }
    public static var sslAllowSanChanges: Self { Self("ssl.allow.san.changes") }
    public static var streamsAssignorOffloadEnable: Self { Self("streams.assignor.offload.enable") }
    public static var transactionPartitionVerificationEnable: Self {
        Self("transaction.partition.verification.enable")
    }
    public static var transactionTwoPhaseCommitEnable: Self {
        Self("transaction.two.phase.commit.enable")
    }
    public static var uncleanLeaderElectionEnable: Self { Self("unclean.leader.election.enable") }
    public static var unstableApiVersionsEnable: Self { Self("unstable.api.versions.enable") }
    public static var unstableFeatureVersionsEnable: Self {
        Self("unstable.feature.versions.enable")
    }
}

extension ConfigKey<Bool?> {
    public static var martletRemoteS3PathStyleAccess: Self {
        Self("martlet.remote.s3.path.style.access")
    }
}

extension ConfigKey<Double> {
    public static var logCleanerIOBufferLoadFactor: Self {
        Self("log.cleaner.io.buffer.load.factor")
    }
    public static var logCleanerIOMaxBytesPerSecond: Self {
        Self("log.cleaner.io.max.bytes.per.second")
    }
    public static var logCleanerMinCleanableRatio: Self { Self("log.cleaner.min.cleanable.ratio") }
    public static var martletShareRetryBackoffMultiplier: Self {
        Self("martlet.share.retry.backoff.multiplier")
    }
    public static var minCleanableDirtyRatio: Self { Self("min.cleanable.dirty.ratio") }
    public static var remoteLogManagerTaskRetryJitter: Self {
        Self("remote.log.manager.task.retry.jitter")
    }
    public static var saslKerberosTicketRenewJitter: Self {
        Self("sasl.kerberos.ticket.renew.jitter")
    }
    public static var saslKerberosTicketRenewWindowFactor: Self {
        Self("sasl.kerberos.ticket.renew.window.factor")
    }
    public static var saslLoginRefreshWindowFactor: Self {
        Self("sasl.login.refresh.window.factor")
    }
    public static var saslLoginRefreshWindowJitter: Self {
        Self("sasl.login.refresh.window.jitter")
    }
}

extension ConfigKey<Int64> {
    public static var addPartitionsToTxnRetryBackoffMaxMs: Self {
        Self("add.partitions.to.txn.retry.backoff.max.ms")
    }
    public static var addPartitionsToTxnRetryBackoffMs: Self {
        Self("add.partitions.to.txn.retry.backoff.ms")
    }
    public static var alterLogDirsReplicationQuotaWindowNum: Self {
        Self("alter.log.dirs.replication.quota.window.num")
    }
    public static var alterLogDirsReplicationQuotaWindowSizeSeconds: Self {
        Self("alter.log.dirs.replication.quota.window.size.seconds")
    }
    public static var backgroundThreads: Self { Self("background.threads") }
    public static var brokerHeartbeatIntervalMs: Self { Self("broker.heartbeat.interval.ms") }
    public static var brokerID: Self { Self("broker.id") }
    public static var brokerSessionTimeoutMs: Self { Self("broker.session.timeout.ms") }
    public static var compressionGzipLevel: Self { Self("compression.gzip.level") }
    public static var compressionLz4Level: Self { Self("compression.lz4.level") }
    public static var compressionZstdLevel: Self { Self("compression.zstd.level") }
    public static var connectionFailedAuthenticationDelayMs: Self {
        Self("connection.failed.authentication.delay.ms")
    }
    public static var connectionsMaxIdleMs: Self { Self("connections.max.idle.ms") }
    public static var connectionsMaxReauthMs: Self { Self("connections.max.reauth.ms") }
    public static var consumerAssignmentIntervalMs: Self { Self("consumer.assignment.interval.ms") }
    public static var consumerHeartbeatIntervalMs: Self { Self("consumer.heartbeat.interval.ms") }
    public static var consumerSessionTimeoutMs: Self { Self("consumer.session.timeout.ms") }
    public static var controllerPerformanceAlwaysLogThresholdMs: Self {
        Self("controller.performance.always.log.threshold.ms")
    }
    public static var controllerPerformanceSamplePeriodMs: Self {
        Self("controller.performance.sample.period.ms")
    }
    public static var controllerQuorumAppendLingerMs: Self {
        Self("controller.quorum.append.linger.ms")
    }
    public static var controllerQuorumElectionBackoffMaxMs: Self {
        Self("controller.quorum.election.backoff.max.ms")
    }
    public static var controllerQuorumElectionTimeoutMs: Self {
        Self("controller.quorum.election.timeout.ms")
    }
    public static var controllerQuorumFetchMaxBytes: Self {
        Self("controller.quorum.fetch.max.bytes")
    }
    public static var controllerQuorumFetchSnapshotMaxBytes: Self {
        Self("controller.quorum.fetch.snapshot.max.bytes")
    }
    public static var controllerQuorumFetchTimeoutMs: Self {
        Self("controller.quorum.fetch.timeout.ms")
    }
    public static var controllerQuorumRequestTimeoutMs: Self {
        Self("controller.quorum.request.timeout.ms")
    }
    public static var controllerQuorumRetryBackoffMs: Self {
        Self("controller.quorum.retry.backoff.ms")
    }
    public static var controllerQuotaWindowNum: Self { Self("controller.quota.window.num") }
    public static var controllerQuotaWindowSizeSeconds: Self {
        Self("controller.quota.window.size.seconds")
    }
    public static var controllerSocketTimeoutMs: Self { Self("controller.socket.timeout.ms") }
    public static var defaultReplicationFactor: Self { Self("default.replication.factor") }
    public static var delegationTokenExpiryCheckIntervalMs: Self {
        Self("delegation.token.expiry.check.interval.ms")
    }
    public static var delegationTokenExpiryTimeMs: Self { Self("delegation.token.expiry.time.ms") }
    public static var delegationTokenMaxLifetimeMs: Self {
        Self("delegation.token.max.lifetime.ms")
    }
    public static var deleteRecordsPurgatoryPurgeIntervalRequests: Self {
        Self("delete.records.purgatory.purge.interval.requests")
    }
    public static var deleteRetentionMs: Self { Self("delete.retention.ms") }
    public static var fetchMaxBytes: Self { Self("fetch.max.bytes") }
    public static var fetchPurgatoryPurgeIntervalRequests: Self {
        Self("fetch.purgatory.purge.interval.requests")
    }
    public static var fileDeleteDelayMs: Self { Self("file.delete.delay.ms") }
    public static var flushMessages: Self { Self("flush.messages") }
    public static var flushMs: Self { Self("flush.ms") }
    public static var followerReplicationThrottledRate: Self {
        Self("follower.replication.throttled.rate")
    }
    public static var groupConsumerAssignmentIntervalMs: Self {
        Self("group.consumer.assignment.interval.ms")
    }
    public static var groupConsumerHeartbeatIntervalMs: Self {
        Self("group.consumer.heartbeat.interval.ms")
    }
    public static var groupConsumerMaxAssignmentIntervalMs: Self {
        Self("group.consumer.max.assignment.interval.ms")
    }
    public static var groupConsumerMaxHeartbeatIntervalMs: Self {
        Self("group.consumer.max.heartbeat.interval.ms")
    }
    public static var groupConsumerMaxSessionTimeoutMs: Self {
        Self("group.consumer.max.session.timeout.ms")
    }
    public static var groupConsumerMaxSize: Self { Self("group.consumer.max.size") }
    public static var groupConsumerMinAssignmentIntervalMs: Self {
        Self("group.consumer.min.assignment.interval.ms")
    }
    public static var groupConsumerMinHeartbeatIntervalMs: Self {
        Self("group.consumer.min.heartbeat.interval.ms")
    }
    public static var groupConsumerMinSessionTimeoutMs: Self {
        Self("group.consumer.min.session.timeout.ms")
    }
    public static var groupConsumerRegexRefreshIntervalMs: Self {
        Self("group.consumer.regex.refresh.interval.ms")
    }
    public static var groupConsumerSessionTimeoutMs: Self {
        Self("group.consumer.session.timeout.ms")
    }
    public static var groupCoordinatorAppendLingerMs: Self {
        Self("group.coordinator.append.linger.ms")
    }
    public static var groupCoordinatorBackgroundThreads: Self {
        Self("group.coordinator.background.threads")
    }
    public static var groupCoordinatorCachedBufferMaxBytes: Self {
        Self("group.coordinator.cached.buffer.max.bytes")
    }
    public static var groupCoordinatorThreads: Self { Self("group.coordinator.threads") }
    public static var groupInitialRebalanceDelayMs: Self {
        Self("group.initial.rebalance.delay.ms")
    }
    public static var groupMaxSessionTimeoutMs: Self { Self("group.max.session.timeout.ms") }
    public static var groupMaxSize: Self { Self("group.max.size") }
    public static var groupMinSessionTimeoutMs: Self { Self("group.min.session.timeout.ms") }
    public static var groupShareAssignmentIntervalMs: Self {
        Self("group.share.assignment.interval.ms")
    }
    public static var groupShareDeliveryCountLimit: Self {
        Self("group.share.delivery.count.limit")
    }
    public static var groupShareHeartbeatIntervalMs: Self {
        Self("group.share.heartbeat.interval.ms")
    }
    public static var groupShareInitializeRetryIntervalMs: Self {
        Self("group.share.initialize.retry.interval.ms")
    }
    public static var groupShareMaxAssignmentIntervalMs: Self {
        Self("group.share.max.assignment.interval.ms")
    }
    public static var groupShareMaxDeliveryCountLimit: Self {
        Self("group.share.max.delivery.count.limit")
    }
    public static var groupShareMaxHeartbeatIntervalMs: Self {
        Self("group.share.max.heartbeat.interval.ms")
    }
    public static var groupShareMaxPartitionMaxRecordLocks: Self {
        Self("group.share.max.partition.max.record.locks")
    }
    public static var groupShareMaxRecordLockDurationMs: Self {
        Self("group.share.max.record.lock.duration.ms")
    }
    public static var groupShareMaxSessionTimeoutMs: Self {
        Self("group.share.max.session.timeout.ms")
    }
    public static var groupShareMaxShareSessions: Self { Self("group.share.max.share.sessions") }
    public static var groupShareMaxSize: Self { Self("group.share.max.size") }
    public static var groupShareMinAssignmentIntervalMs: Self {
        Self("group.share.min.assignment.interval.ms")
    }
    public static var groupShareMinDeliveryCountLimit: Self {
        Self("group.share.min.delivery.count.limit")
    }
    public static var groupShareMinHeartbeatIntervalMs: Self {
        Self("group.share.min.heartbeat.interval.ms")
    }
    public static var groupShareMinPartitionMaxRecordLocks: Self {
        Self("group.share.min.partition.max.record.locks")
    }
    public static var groupShareMinRecordLockDurationMs: Self {
        Self("group.share.min.record.lock.duration.ms")
    }
    public static var groupShareMinSessionTimeoutMs: Self {
        Self("group.share.min.session.timeout.ms")
    }
    public static var groupSharePartitionMaxRecordLocks: Self {
        Self("group.share.partition.max.record.locks")
    }
    public static var groupShareRecordLockDurationMs: Self {
        Self("group.share.record.lock.duration.ms")
    }
    public static var groupShareSessionTimeoutMs: Self { Self("group.share.session.timeout.ms") }
    public static var groupStreamsAcceptableRecoveryLag: Self {
        Self("group.streams.acceptable.recovery.lag")
    }
    public static var groupStreamsAssignmentIntervalMs: Self {
        Self("group.streams.assignment.interval.ms")
    }
    public static var groupStreamsHeartbeatIntervalMs: Self {
        Self("group.streams.heartbeat.interval.ms")
    }
    public static var groupStreamsInitialRebalanceDelayMs: Self {
        Self("group.streams.initial.rebalance.delay.ms")
    }
    public static var groupStreamsMaxAssignmentIntervalMs: Self {
        Self("group.streams.max.assignment.interval.ms")
    }
    public static var groupStreamsMaxHeartbeatIntervalMs: Self {
        Self("group.streams.max.heartbeat.interval.ms")
    }
    public static var groupStreamsMaxSessionTimeoutMs: Self {
        Self("group.streams.max.session.timeout.ms")
    }
    public static var groupStreamsMaxSize: Self { Self("group.streams.max.size") }
    public static var groupStreamsMaxStandbyReplicas: Self {
        Self("group.streams.max.standby.replicas")
    }
    public static var groupStreamsMaxWarmupReplicas: Self {
        Self("group.streams.max.warmup.replicas")
    }
    public static var groupStreamsMinAssignmentIntervalMs: Self {
        Self("group.streams.min.assignment.interval.ms")
    }
    public static var groupStreamsMinHeartbeatIntervalMs: Self {
        Self("group.streams.min.heartbeat.interval.ms")
    }
    public static var groupStreamsMinSessionTimeoutMs: Self {
        Self("group.streams.min.session.timeout.ms")
    }
    public static var groupStreamsMinTaskOffsetIntervalMs: Self {
        Self("group.streams.min.task.offset.interval.ms")
    }
    public static var groupStreamsNumStandbyReplicas: Self {
        Self("group.streams.num.standby.replicas")
    }
    public static var groupStreamsNumWarmupReplicas: Self {
        Self("group.streams.num.warmup.replicas")
    }
    public static var groupStreamsSessionTimeoutMs: Self {
        Self("group.streams.session.timeout.ms")
    }
    public static var groupStreamsTaskOffsetIntervalMs: Self {
        Self("group.streams.task.offset.interval.ms")
    }
    public static var indexIntervalBytes: Self { Self("index.interval.bytes") }
    public static var initialBrokerRegistrationTimeoutMs: Self {
        Self("initial.broker.registration.timeout.ms")
    }
    public static var internalMetadataDeleteDelayMillis: Self {
        Self("internal.metadata.delete.delay.millis")
    }
    public static var internalMetadataMaxBatchSizeInBytes: Self {
        Self("internal.metadata.max.batch.size.in.bytes")
    }
    public static var intervalMs: Self { Self("interval.ms") }
    public static var kafkaMetricsPollingIntervalSecs: Self {
        Self("kafka.metrics.polling.interval.secs")
    }
    public static var leaderImbalanceCheckIntervalSeconds: Self {
        Self("leader.imbalance.check.interval.seconds")
    }
    public static var leaderReplicationThrottledRate: Self {
        Self("leader.replication.throttled.rate")
    }
    public static var localRetentionBytes: Self { Self("local.retention.bytes") }
    public static var localRetentionMs: Self { Self("local.retention.ms") }
    public static var logCleanerBackoffMs: Self { Self("log.cleaner.backoff.ms") }
    public static var logCleanerDedupeBufferSize: Self { Self("log.cleaner.dedupe.buffer.size") }
    public static var logCleanerDeleteRetentionMs: Self { Self("log.cleaner.delete.retention.ms") }
    public static var logCleanerIOBufferSize: Self { Self("log.cleaner.io.buffer.size") }
    public static var logCleanerMaxCompactionLagMs: Self {
        Self("log.cleaner.max.compaction.lag.ms")
    }
    public static var logCleanerMinCompactionLagMs: Self {
        Self("log.cleaner.min.compaction.lag.ms")
    }
    public static var logCleanerThreads: Self { Self("log.cleaner.threads") }
    public static var logDirFailureTimeoutMs: Self { Self("log.dir.failure.timeout.ms") }
    public static var logFlushIntervalMessages: Self { Self("log.flush.interval.messages") }
    public static var logFlushOffsetCheckpointIntervalMs: Self {
        Self("log.flush.offset.checkpoint.interval.ms")
    }
    public static var logFlushSchedulerIntervalMs: Self { Self("log.flush.scheduler.interval.ms") }
    public static var logFlushStartOffsetCheckpointIntervalMs: Self {
        Self("log.flush.start.offset.checkpoint.interval.ms")
    }
    public static var logIndexIntervalBytes: Self { Self("log.index.interval.bytes") }
    public static var logIndexSizeMaxBytes: Self { Self("log.index.size.max.bytes") }
    public static var logInitialTaskDelayMs: Self { Self("log.initial.task.delay.ms") }
    public static var logLocalRetentionBytes: Self { Self("log.local.retention.bytes") }
    public static var logLocalRetentionMs: Self { Self("log.local.retention.ms") }
    public static var logMessageTimestampAfterMaxMs: Self {
        Self("log.message.timestamp.after.max.ms")
    }
    public static var logMessageTimestampBeforeMaxMs: Self {
        Self("log.message.timestamp.before.max.ms")
    }
    public static var logRemoteCopyLagBytes: Self { Self("log.remote.copy.lag.bytes") }
    public static var logRemoteCopyLagMs: Self { Self("log.remote.copy.lag.ms") }
    public static var logRetentionBytes: Self { Self("log.retention.bytes") }
    public static var logRetentionCheckIntervalMs: Self { Self("log.retention.check.interval.ms") }
    public static var logRetentionHours: Self { Self("log.retention.hours") }
    public static var logRollHours: Self { Self("log.roll.hours") }
    public static var logRollJitterHours: Self { Self("log.roll.jitter.hours") }
    public static var logSegmentBytes: Self { Self("log.segment.bytes") }
    public static var logSegmentDeleteDelayMs: Self { Self("log.segment.delete.delay.ms") }
    public static var martletConnectMemoryMax: Self { Self("martlet.connect.memory.max") }
    public static var martletDiskMinFreeBytes: Self { Self("martlet.disk.min.free.bytes") }
    public static var martletDiskStallMs: Self { Self("martlet.disk.stall.ms") }
    public static var martletFastFailoverMs: Self { Self("martlet.fast.failover.ms") }
    public static var martletFlushIntervalBytes: Self { Self("martlet.flush.interval.bytes") }
    public static var martletFlushIntervalMs: Self { Self("martlet.flush.interval.ms") }
    public static var martletGatewayMemoryMax: Self { Self("martlet.gateway.memory.max") }
    public static var martletJournalMaxBytes: Self { Self("martlet.journal.max.bytes") }
    public static var martletOtlpIntervalMs: Self { Self("martlet.otlp.interval.ms") }
    public static var martletRemoteBackupIntervalMs: Self {
        Self("martlet.remote.backup.interval.ms")
    }
    public static var martletRemoteCacheBytes: Self { Self("martlet.remote.cache.bytes") }
    public static var martletRemoteDeleteDelayMs: Self { Self("martlet.remote.delete.delay.ms") }
    public static var martletRemoteDeletedTopicRetentionMs: Self {
        Self("martlet.remote.deleted.topic.retention.ms")
    }
    public static var martletRemoteReadAheadBytes: Self { Self("martlet.remote.read.ahead.bytes") }
    public static var martletRemoteRecoveryPointIntervalMs: Self {
        Self("martlet.remote.recovery.point.interval.ms")
    }
    public static var martletRemoteS3TimeoutMs: Self { Self("martlet.remote.s3.timeout.ms") }
    public static var martletRemoteSourcePollMs: Self { Self("martlet.remote.source.poll.ms") }
    public static var martletRemoteUploadIntervalMs: Self {
        Self("martlet.remote.upload.interval.ms")
    }
    public static var martletReplicaSlowMs: Self { Self("martlet.replica.slow.ms") }
    public static var martletScrubBytesPerSecond: Self { Self("martlet.scrub.bytes.per.second") }
    public static var martletScrubIntervalMs: Self { Self("martlet.scrub.interval.ms") }
    public static var martletShareDelayMaxMs: Self { Self("martlet.share.delay.max.ms") }
    public static var martletShareDelayMs: Self { Self("martlet.share.delay.ms") }
    public static var martletShareLookAheadRecords: Self {
        Self("martlet.share.look.ahead.records")
    }
    public static var martletShareMemoryMax: Self { Self("martlet.share.memory.max") }
    public static var martletShareRetryBackoffMaxMs: Self {
        Self("martlet.share.retry.backoff.max.ms")
    }
    public static var martletShareRetryBackoffMs: Self { Self("martlet.share.retry.backoff.ms") }
    public static var martletTableCommitIntervalMs: Self {
        Self("martlet.table.commit.interval.ms")
    }
    public static var martletTableMemoryMax: Self { Self("martlet.table.memory.max") }
    public static var martletTableRetentionWaitMs: Self { Self("martlet.table.retention.wait.ms") }
    public static var martletTombstoneGraceMs: Self { Self("martlet.tombstone.grace.ms") }
    public static var martletUnauthenticatedConnectionsMax: Self {
        Self("martlet.unauthenticated.connections.max")
    }
    public static var maxCompactionLagMs: Self { Self("max.compaction.lag.ms") }
    public static var maxConnectionCreationRate: Self { Self("max.connection.creation.rate") }
    public static var maxConnections: Self { Self("max.connections") }
    public static var maxConnectionsPerIP: Self { Self("max.connections.per.ip") }
    public static var maxIncrementalFetchSessionCacheSlots: Self {
        Self("max.incremental.fetch.session.cache.slots")
    }
    public static var maxMessageBytes: Self { Self("max.message.bytes") }
    public static var maxRequestPartitionSizeLimit: Self {
        Self("max.request.partition.size.limit")
    }
    public static var messageMaxBytes: Self { Self("message.max.bytes") }
    public static var messageTimestampAfterMaxMs: Self { Self("message.timestamp.after.max.ms") }
    public static var messageTimestampBeforeMaxMs: Self { Self("message.timestamp.before.max.ms") }
    public static var metadataLogMaxRecordBytesBetweenSnapshots: Self {
        Self("metadata.log.max.record.bytes.between.snapshots")
    }
    public static var metadataLogMaxSnapshotIntervalMs: Self {
        Self("metadata.log.max.snapshot.interval.ms")
    }
    public static var metadataLogSegmentBytes: Self { Self("metadata.log.segment.bytes") }
    public static var metadataLogSegmentMs: Self { Self("metadata.log.segment.ms") }
    public static var metadataMaxIdleIntervalMs: Self { Self("metadata.max.idle.interval.ms") }
    public static var metadataMaxRetentionBytes: Self { Self("metadata.max.retention.bytes") }
    public static var metadataMaxRetentionMs: Self { Self("metadata.max.retention.ms") }
    public static var metricsNumSamples: Self { Self("metrics.num.samples") }
    public static var metricsSampleWindowMs: Self { Self("metrics.sample.window.ms") }
    public static var minCompactionLagMs: Self { Self("min.compaction.lag.ms") }
    public static var minInsyncReplicas: Self { Self("min.insync.replicas") }
    public static var nodeID: Self { Self("node.id") }
    public static var numIOThreads: Self { Self("num.io.threads") }
    public static var numPartitions: Self { Self("num.partitions") }
    public static var numRecoveryThreadsPerDataDir: Self {
        Self("num.recovery.threads.per.data.dir")
    }
    public static var numReplicaFetchers: Self { Self("num.replica.fetchers") }
    public static var offsetMetadataMaxBytes: Self { Self("offset.metadata.max.bytes") }
    public static var offsetsCommitTimeoutMs: Self { Self("offsets.commit.timeout.ms") }
    public static var offsetsLoadBufferSize: Self { Self("offsets.load.buffer.size") }
    public static var offsetsRetentionCheckIntervalMs: Self {
        Self("offsets.retention.check.interval.ms")
    }
    public static var offsetsRetentionMinutes: Self { Self("offsets.retention.minutes") }
    public static var offsetsTopicCompressionCodec: Self { Self("offsets.topic.compression.codec") }
    public static var offsetsTopicNumPartitions: Self { Self("offsets.topic.num.partitions") }
    public static var offsetsTopicReplicationFactor: Self {
        Self("offsets.topic.replication.factor")
    }
    public static var offsetsTopicSegmentBytes: Self { Self("offsets.topic.segment.bytes") }
    public static var producerIDExpirationCheckIntervalMs: Self {
        Self("producer.id.expiration.check.interval.ms")
    }
    public static var producerIDExpirationMs: Self { Self("producer.id.expiration.ms") }
    public static var producerPurgatoryPurgeIntervalRequests: Self {
        Self("producer.purgatory.purge.interval.requests")
    }
    public static var queuedMaxRequestBytes: Self { Self("queued.max.request.bytes") }
    public static var queuedMaxRequests: Self { Self("queued.max.requests") }
    public static var quotaWindowNum: Self { Self("quota.window.num") }
    public static var quotaWindowSizeSeconds: Self { Self("quota.window.size.seconds") }
    public static var remoteCopyLagBytes: Self { Self("remote.copy.lag.bytes") }
    public static var remoteCopyLagMs: Self { Self("remote.copy.lag.ms") }
    public static var remoteFetchMaxWaitMs: Self { Self("remote.fetch.max.wait.ms") }
    public static var remoteListOffsetsRequestTimeoutMs: Self {
        Self("remote.list.offsets.request.timeout.ms")
    }
    public static var remoteLogIndexFileCacheTotalSizeBytes: Self {
        Self("remote.log.index.file.cache.total.size.bytes")
    }
    public static var remoteLogIndexFileCacheTtlMs: Self {
        Self("remote.log.index.file.cache.ttl.ms")
    }
    public static var remoteLogManagerCopierThreadPoolSize: Self {
        Self("remote.log.manager.copier.thread.pool.size")
    }
    public static var remoteLogManagerCopyMaxBytesPerSecond: Self {
        Self("remote.log.manager.copy.max.bytes.per.second")
    }
    public static var remoteLogManagerCopyQuotaWindowNum: Self {
        Self("remote.log.manager.copy.quota.window.num")
    }
    public static var remoteLogManagerCopyQuotaWindowSizeSeconds: Self {
        Self("remote.log.manager.copy.quota.window.size.seconds")
    }
    public static var remoteLogManagerExpirationThreadPoolSize: Self {
        Self("remote.log.manager.expiration.thread.pool.size")
    }
    public static var remoteLogManagerFetchMaxBytesPerSecond: Self {
        Self("remote.log.manager.fetch.max.bytes.per.second")
    }
    public static var remoteLogManagerFetchQuotaWindowNum: Self {
        Self("remote.log.manager.fetch.quota.window.num")
    }
    public static var remoteLogManagerFetchQuotaWindowSizeSeconds: Self {
        Self("remote.log.manager.fetch.quota.window.size.seconds")
    }
    public static var remoteLogManagerFollowerThreadPoolSize: Self {
        Self("remote.log.manager.follower.thread.pool.size")
    }
    public static var remoteLogManagerTaskIntervalMs: Self {
        Self("remote.log.manager.task.interval.ms")
    }
    public static var remoteLogManagerTaskRetryBackoffMaxMs: Self {
        Self("remote.log.manager.task.retry.backoff.max.ms")
    }
    public static var remoteLogManagerTaskRetryBackoffMs: Self {
        Self("remote.log.manager.task.retry.backoff.ms")
    }
    public static var remoteLogManagerThreadPoolSize: Self {
        Self("remote.log.manager.thread.pool.size")
    }
    public static var remoteLogMetadataCustomMetadataMaxBytes: Self {
        Self("remote.log.metadata.custom.metadata.max.bytes")
    }
    public static var remoteLogReaderMaxPendingTasks: Self {
        Self("remote.log.reader.max.pending.tasks")
    }
    public static var remoteLogReaderThreads: Self { Self("remote.log.reader.threads") }
    public static var replicaAlterLogDirsIOMaxBytesPerSecond: Self {
        Self("replica.alter.log.dirs.io.max.bytes.per.second")
    }
    public static var replicaFetchBackoffMs: Self { Self("replica.fetch.backoff.ms") }
    public static var replicaFetchMaxBytes: Self { Self("replica.fetch.max.bytes") }
    public static var replicaFetchMinBytes: Self { Self("replica.fetch.min.bytes") }
    public static var replicaFetchResponseMaxBytes: Self {
        Self("replica.fetch.response.max.bytes")
    }
    public static var replicaFetchWaitMaxMs: Self { Self("replica.fetch.wait.max.ms") }
    public static var replicaHighWatermarkCheckpointIntervalMs: Self {
        Self("replica.high.watermark.checkpoint.interval.ms")
    }
    public static var replicaLagTimeMaxMs: Self { Self("replica.lag.time.max.ms") }
    public static var replicaSocketReceiveBufferBytes: Self {
        Self("replica.socket.receive.buffer.bytes")
    }
    public static var replicaSocketTimeoutMs: Self { Self("replica.socket.timeout.ms") }
    public static var replicationQuotaWindowNum: Self { Self("replication.quota.window.num") }
    public static var replicationQuotaWindowSizeSeconds: Self {
        Self("replication.quota.window.size.seconds")
    }
    public static var requestTimeoutMs: Self { Self("request.timeout.ms") }
    public static var retentionBytes: Self { Self("retention.bytes") }
    public static var retentionMs: Self { Self("retention.ms") }
    public static var saslKerberosMinTimeBeforeRelogin: Self {
        Self("sasl.kerberos.min.time.before.relogin")
    }
    public static var saslLoginRefreshBufferSeconds: Self {
        Self("sasl.login.refresh.buffer.seconds")
    }
    public static var saslLoginRefreshMinPeriodSeconds: Self {
        Self("sasl.login.refresh.min.period.seconds")
    }
    public static var saslLoginRetryBackoffMaxMs: Self { Self("sasl.login.retry.backoff.max.ms") }
    public static var saslLoginRetryBackoffMs: Self { Self("sasl.login.retry.backoff.ms") }
    public static var saslOauthbearerAssertionClaimExpSeconds: Self {
        Self("sasl.oauthbearer.assertion.claim.exp.seconds")
    }
    public static var saslOauthbearerAssertionClaimNbfSeconds: Self {
        Self("sasl.oauthbearer.assertion.claim.nbf.seconds")
    }
    public static var saslOauthbearerClockSkewSeconds: Self {
        Self("sasl.oauthbearer.clock.skew.seconds")
    }
    public static var saslOauthbearerJwksEndpointRefreshMs: Self {
        Self("sasl.oauthbearer.jwks.endpoint.refresh.ms")
    }
    public static var saslOauthbearerJwksEndpointRetryBackoffMaxMs: Self {
        Self("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms")
    }
    public static var saslOauthbearerJwksEndpointRetryBackoffMs: Self {
        Self("sasl.oauthbearer.jwks.endpoint.retry.backoff.ms")
    }
    public static var saslServerMaxReceiveSize: Self { Self("sasl.server.max.receive.size") }
    public static var segmentBytes: Self { Self("segment.bytes") }
    public static var segmentIndexBytes: Self { Self("segment.index.bytes") }
    public static var segmentJitterMs: Self { Self("segment.jitter.ms") }
    public static var segmentMs: Self { Self("segment.ms") }
    public static var serverMaxStartupTimeMs: Self { Self("server.max.startup.time.ms") }
    public static var shareAssignmentIntervalMs: Self { Self("share.assignment.interval.ms") }
    public static var shareCoordinatorAppendLingerMs: Self {
        Self("share.coordinator.append.linger.ms")
    }
    public static var shareCoordinatorCachedBufferMaxBytes: Self {
        Self("share.coordinator.cached.buffer.max.bytes")
    }
    public static var shareCoordinatorColdPartitionSnapshotIntervalMs: Self {
        Self("share.coordinator.cold.partition.snapshot.interval.ms")
    }
    public static var shareCoordinatorLoadBufferSize: Self {
        Self("share.coordinator.load.buffer.size")
    }
    public static var shareCoordinatorSnapshotUpdateRecordsPerSnapshot: Self {
        Self("share.coordinator.snapshot.update.records.per.snapshot")
    }
    public static var shareCoordinatorStateTopicCompressionCodec: Self {
        Self("share.coordinator.state.topic.compression.codec")
    }
    public static var shareCoordinatorStateTopicMinISR: Self {
        Self("share.coordinator.state.topic.min.isr")
    }
    public static var shareCoordinatorStateTopicNumPartitions: Self {
        Self("share.coordinator.state.topic.num.partitions")
    }
    public static var shareCoordinatorStateTopicPruneIntervalMs: Self {
        Self("share.coordinator.state.topic.prune.interval.ms")
    }
    public static var shareCoordinatorStateTopicReplicationFactor: Self {
        Self("share.coordinator.state.topic.replication.factor")
    }
    public static var shareCoordinatorStateTopicSegmentBytes: Self {
        Self("share.coordinator.state.topic.segment.bytes")
    }
    public static var shareCoordinatorThreads: Self { Self("share.coordinator.threads") }
    public static var shareCoordinatorWriteTimeoutMs: Self {
        Self("share.coordinator.write.timeout.ms")
    }
    public static var shareDeliveryCountLimit: Self { Self("share.delivery.count.limit") }
    public static var shareFetchPurgatoryPurgeIntervalRequests: Self {
        Self("share.fetch.purgatory.purge.interval.requests")
    }
    public static var shareHeartbeatIntervalMs: Self { Self("share.heartbeat.interval.ms") }
    public static var sharePartitionMaxRecordLocks: Self {
        Self("share.partition.max.record.locks")
    }
    public static var shareRecordLockDurationMs: Self { Self("share.record.lock.duration.ms") }
    public static var shareSessionTimeoutMs: Self { Self("share.session.timeout.ms") }
    public static var socketConnectionSetupTimeoutMaxMs: Self {
        Self("socket.connection.setup.timeout.max.ms")
    }
    public static var socketConnectionSetupTimeoutMs: Self {
        Self("socket.connection.setup.timeout.ms")
    }
    public static var socketListenBacklogSize: Self { Self("socket.listen.backlog.size") }
    public static var socketReceiveBufferBytes: Self { Self("socket.receive.buffer.bytes") }
    public static var socketRequestMaxBytes: Self { Self("socket.request.max.bytes") }
    public static var socketSendBufferBytes: Self { Self("socket.send.buffer.bytes") }
    public static var streamsAcceptableRecoveryLag: Self { Self("streams.acceptable.recovery.lag") }
    public static var streamsAssignmentIntervalMs: Self { Self("streams.assignment.interval.ms") }
    public static var streamsHeartbeatIntervalMs: Self { Self("streams.heartbeat.interval.ms") }
    public static var streamsInitialRebalanceDelayMs: Self {
        Self("streams.initial.rebalance.delay.ms")
    }
    public static var streamsNumStandbyReplicas: Self { Self("streams.num.standby.replicas") }
    public static var streamsNumWarmupReplicas: Self { Self("streams.num.warmup.replicas") }
    public static var streamsSessionTimeoutMs: Self { Self("streams.session.timeout.ms") }
    public static var streamsTaskOffsetIntervalMs: Self { Self("streams.task.offset.interval.ms") }
    public static var telemetryMaxBytes: Self { Self("telemetry.max.bytes") }
    public static var transactionAbortTimedOutTransactionCleanupIntervalMs: Self {
        Self("transaction.abort.timed.out.transaction.cleanup.interval.ms")
    }
    public static var transactionMaxTimeoutMs: Self { Self("transaction.max.timeout.ms") }
    public static var transactionRemoveExpiredTransactionCleanupIntervalMs: Self {
        Self("transaction.remove.expired.transaction.cleanup.interval.ms")
    }
    public static var transactionStateLogLoadBufferSize: Self {
        Self("transaction.state.log.load.buffer.size")
    }
    public static var transactionStateLogMinISR: Self { Self("transaction.state.log.min.isr") }
    public static var transactionStateLogNumPartitions: Self {
        Self("transaction.state.log.num.partitions")
    }
    public static var transactionStateLogReplicationFactor: Self {
        Self("transaction.state.log.replication.factor")
    }
    public static var transactionStateLogSegmentBytes: Self {
        Self("transaction.state.log.segment.bytes")
    }
    public static var transactionalIDExpirationMs: Self { Self("transactional.id.expiration.ms") }
    public static var uncleanLeaderElectionIntervalMs: Self {
        Self("unclean.leader.election.interval.ms")
    }
}

extension ConfigKey<Int64?> {
    public static var internalMetadataLogSegmentBytes: Self {
        Self("internal.metadata.log.segment.bytes")
    }
    public static var internalSegmentBytes: Self { Self("internal.segment.bytes") }
    public static var logFlushIntervalMs: Self { Self("log.flush.interval.ms") }
    public static var logRetentionMinutes: Self { Self("log.retention.minutes") }
    public static var logRetentionMs: Self { Self("log.retention.ms") }
    public static var logRollJitterMs: Self { Self("log.roll.jitter.ms") }
    public static var logRollMs: Self { Self("log.roll.ms") }
    public static var martletMemoryMax: Self { Self("martlet.memory.max") }
    public static var martletRemoteDeleting: Self { Self("martlet.remote.deleting") }
    public static var numNetworkThreads: Self { Self("num.network.threads") }
    public static var numReplicaAlterLogDirsThreads: Self {
        Self("num.replica.alter.log.dirs.threads")
    }
    public static var saslLoginConnectTimeoutMs: Self { Self("sasl.login.connect.timeout.ms") }
    public static var saslLoginReadTimeoutMs: Self { Self("sasl.login.read.timeout.ms") }
}

extension ConfigKey<String> {
    public static var alterConfigPolicyClassName: Self { Self("alter.config.policy.class.name") }
    public static var authorizerClassName: Self { Self("authorizer.class.name") }
    public static var brokerRack: Self { Self("broker.rack") }
    public static var clientQuotaCallbackClass: Self { Self("client.quota.callback.class") }
    public static var compressionType: Self { Self("compression.type") }
    public static var createTopicPolicyClassName: Self { Self("create.topic.policy.class.name") }
    public static var delegationTokenSecretKey: Self { Self("delegation.token.secret.key") }
    public static var errorsDeadletterqueueTopicName: Self {
        Self("errors.deadletterqueue.topic.name")
    }
    public static var errorsDeadletterqueueTopicNamePrefix: Self {
        Self("errors.deadletterqueue.topic.name.prefix")
    }
    public static var groupConsumerMigrationPolicy: Self { Self("group.consumer.migration.policy") }
    public static var groupShareDlqManagerClassName: Self {
        Self("group.share.dlq.manager.class.name")
    }
    public static var groupSharePersisterClassName: Self {
        Self("group.share.persister.class.name")
    }
    public static var groupStreamsTopologyDescriptionPluginClass: Self {
        Self("group.streams.topology.description.plugin.class")
    }
    public static var interBrokerListenerName: Self { Self("inter.broker.listener.name") }
    public static var listenerSecurityProtocolMap: Self { Self("listener.security.protocol.map") }
    public static var logMessageTimestampType: Self { Self("log.message.timestamp.type") }
    public static var martletAdminListener: Self { Self("martlet.admin.listener") }
    public static var martletAuditLog: Self { Self("martlet.audit.log") }
    public static var martletDurability: Self { Self("martlet.durability") }
    public static var martletGatewayListener: Self { Self("martlet.gateway.listener") }
    public static var martletGatewayPathPrefix: Self { Self("martlet.gateway.path.prefix") }
    public static var martletLinkReport: Self { Self("martlet.link.report") }
    public static var martletLinkState: Self { Self("martlet.link.state") }
    public static var martletLogFormat: Self { Self("martlet.log.format") }
    public static var martletOtlpEndpoint: Self { Self("martlet.otlp.endpoint") }
    public static var martletRemoteCacheDir: Self { Self("martlet.remote.cache.dir") }
    public static var martletRemoteHistory: Self { Self("martlet.remote.history") }
    public static var martletRemoteOwner: Self { Self("martlet.remote.owner") }
    public static var martletRemoteS3AccessKeyID: Self { Self("martlet.remote.s3.access.key.id") }
    public static var martletRemoteS3CaLocation: Self { Self("martlet.remote.s3.ca.location") }
    public static var martletRemoteS3Checksum: Self { Self("martlet.remote.s3.checksum") }
    public static var martletRemoteS3Endpoint: Self { Self("martlet.remote.s3.endpoint") }
    public static var martletRemoteS3Region: Self { Self("martlet.remote.s3.region") }
    public static var martletRemoteS3SecretAccessKey: Self {
        Self("martlet.remote.s3.secret.access.key")
    }
    public static var martletRemoteS3Sse: Self { Self("martlet.remote.s3.sse") }
    public static var martletRemoteS3SseKmsKeyID: Self { Self("martlet.remote.s3.sse.kms.key.id") }
    public static var martletRemoteSource: Self { Self("martlet.remote.source") }
    public static var martletRemoteSourceS3AccessKeyID: Self {
        Self("martlet.remote.source.s3.access.key.id")
    }
    public static var martletRemoteSourceS3Endpoint: Self {
        Self("martlet.remote.source.s3.endpoint")
    }
    public static var martletRemoteSourceS3Region: Self { Self("martlet.remote.source.s3.region") }
    public static var martletRemoteSourceS3SecretAccessKey: Self {
        Self("martlet.remote.source.s3.secret.access.key")
    }
    public static var martletRemoteSourceTopic: Self { Self("martlet.remote.source.topic") }
    public static var martletRemoteStorage: Self { Self("martlet.remote.storage") }
    public static var martletSchemaCompatibilityLevel: Self {
        Self("martlet.schema.compatibility.level")
    }
    public static var martletScrubRequest: Self { Self("martlet.scrub.request") }
    public static var martletShareOrder: Self { Self("martlet.share.order") }
    public static var martletTableErrors: Self { Self("martlet.table.errors") }
    public static var martletTableFormat: Self { Self("martlet.table.format") }
    public static var martletTableMode: Self { Self("martlet.table.mode") }
    public static var martletTableName: Self { Self("martlet.table.name") }
    public static var martletTablePartitionBy: Self { Self("martlet.table.partition.by") }
    public static var martletTableRequest: Self { Self("martlet.table.request") }
    public static var martletTableWarehouse: Self { Self("martlet.table.warehouse") }
    public static var maxConnectionsPerIPOverrides: Self {
        Self("max.connections.per.ip.overrides")
    }
    public static var messageTimestampType: Self { Self("message.timestamp.type") }
    public static var metadataLogDir: Self { Self("metadata.log.dir") }
    public static var metricsRecordingLevel: Self { Self("metrics.recording.level") }
    public static var principalBuilderClass: Self { Self("principal.builder.class") }
    public static var remoteLogMetadataManagerClassName: Self {
        Self("remote.log.metadata.manager.class.name")
    }
    public static var remoteLogMetadataManagerClassPath: Self {
        Self("remote.log.metadata.manager.class.path")
    }
    public static var remoteLogMetadataManagerImplPrefix: Self {
        Self("remote.log.metadata.manager.impl.prefix")
    }
    public static var remoteLogMetadataManagerListenerName: Self {
        Self("remote.log.metadata.manager.listener.name")
    }
    public static var remoteLogStorageManagerClassName: Self {
        Self("remote.log.storage.manager.class.name")
    }
    public static var remoteLogStorageManagerClassPath: Self {
        Self("remote.log.storage.manager.class.path")
    }
    public static var remoteLogStorageManagerImplPrefix: Self {
        Self("remote.log.storage.manager.impl.prefix")
    }
    public static var replicaSelectorClass: Self { Self("replica.selector.class") }
    public static var saslClientCallbackHandlerClass: Self {
        Self("sasl.client.callback.handler.class")
    }
    public static var saslJaasConfig: Self { Self("sasl.jaas.config") }
    public static var saslKerberosKinitCmd: Self { Self("sasl.kerberos.kinit.cmd") }
    public static var saslKerberosServiceName: Self { Self("sasl.kerberos.service.name") }
    public static var saslLoginCallbackHandlerClass: Self {
        Self("sasl.login.callback.handler.class")
    }
    public static var saslLoginClass: Self { Self("sasl.login.class") }
    public static var saslMechanismControllerProtocol: Self {
        Self("sasl.mechanism.controller.protocol")
    }
    public static var saslMechanismInterBrokerProtocol: Self {
        Self("sasl.mechanism.inter.broker.protocol")
    }
    public static var saslOauthbearerAssertionAlgorithm: Self {
        Self("sasl.oauthbearer.assertion.algorithm")
    }
    public static var saslOauthbearerAssertionClaimAud: Self {
        Self("sasl.oauthbearer.assertion.claim.aud")
    }
    public static var saslOauthbearerAssertionClaimIss: Self {
        Self("sasl.oauthbearer.assertion.claim.iss")
    }
    public static var saslOauthbearerAssertionClaimSub: Self {
        Self("sasl.oauthbearer.assertion.claim.sub")
    }
    public static var saslOauthbearerAssertionFile: Self { Self("sasl.oauthbearer.assertion.file") }
    public static var saslOauthbearerAssertionPrivateKeyFile: Self {
        Self("sasl.oauthbearer.assertion.private.key.file")
    }
    public static var saslOauthbearerAssertionPrivateKeyPassphrase: Self {
        Self("sasl.oauthbearer.assertion.private.key.passphrase")
    }
    public static var saslOauthbearerAssertionTemplateFile: Self {
        Self("sasl.oauthbearer.assertion.template.file")
    }
    public static var saslOauthbearerClientCredentialsClientID: Self {
        Self("sasl.oauthbearer.client.credentials.client.id")
    }
    public static var saslOauthbearerClientCredentialsClientSecret: Self {
        Self("sasl.oauthbearer.client.credentials.client.secret")
    }
    public static var saslOauthbearerExpectedIssuer: Self {
        Self("sasl.oauthbearer.expected.issuer")
    }
    public static var saslOauthbearerJwksEndpointURL: Self {
        Self("sasl.oauthbearer.jwks.endpoint.url")
    }
    public static var saslOauthbearerJwtRetrieverClass: Self {
        Self("sasl.oauthbearer.jwt.retriever.class")
    }
    public static var saslOauthbearerJwtValidatorClass: Self {
        Self("sasl.oauthbearer.jwt.validator.class")
    }
    public static var saslOauthbearerScope: Self { Self("sasl.oauthbearer.scope") }
    public static var saslOauthbearerScopeClaimName: Self {
        Self("sasl.oauthbearer.scope.claim.name")
    }
    public static var saslOauthbearerSubClaimName: Self { Self("sasl.oauthbearer.sub.claim.name") }
    public static var saslOauthbearerTokenEndpointURL: Self {
        Self("sasl.oauthbearer.token.endpoint.url")
    }
    public static var saslServerCallbackHandlerClass: Self {
        Self("sasl.server.callback.handler.class")
    }
    public static var securityInterBrokerProtocol: Self { Self("security.inter.broker.protocol") }
    public static var securityProviders: Self { Self("security.providers") }
    public static var shareAutoOffsetReset: Self { Self("share.auto.offset.reset") }
    public static var shareIsolationLevel: Self { Self("share.isolation.level") }
    public static var sslClientAuth: Self { Self("ssl.client.auth") }
    public static var sslEndpointIdentificationAlgorithm: Self {
        Self("ssl.endpoint.identification.algorithm")
    }
    public static var sslEngineFactoryClass: Self { Self("ssl.engine.factory.class") }
    public static var sslKeyPassword: Self { Self("ssl.key.password") }
    public static var sslKeymanagerAlgorithm: Self { Self("ssl.keymanager.algorithm") }
    public static var sslKeystoreCertificateChain: Self { Self("ssl.keystore.certificate.chain") }
    public static var sslKeystoreKey: Self { Self("ssl.keystore.key") }
    public static var sslKeystoreLocation: Self { Self("ssl.keystore.location") }
    public static var sslKeystorePassword: Self { Self("ssl.keystore.password") }
    public static var sslKeystoreType: Self { Self("ssl.keystore.type") }
    public static var sslPrincipalMappingRules: Self { Self("ssl.principal.mapping.rules") }
    public static var sslProtocol: Self { Self("ssl.protocol") }
    public static var sslProvider: Self { Self("ssl.provider") }
    public static var sslSecureRandomImplementation: Self {
        Self("ssl.secure.random.implementation")
    }
    public static var sslTrustmanagerAlgorithm: Self { Self("ssl.trustmanager.algorithm") }
    public static var sslTruststoreCertificates: Self { Self("ssl.truststore.certificates") }
    public static var sslTruststoreLocation: Self { Self("ssl.truststore.location") }
    public static var sslTruststorePassword: Self { Self("ssl.truststore.password") }
    public static var sslTruststoreType: Self { Self("ssl.truststore.type") }
    public static var streamsAssignorName: Self { Self("streams.assignor.name") }
}

extension ConfigKey<[String]> {
    public static var cleanupPolicy: Self { Self("cleanup.policy") }
    public static var configProviders: Self { Self("config.providers") }
    public static var controllerListenerNames: Self { Self("controller.listener.names") }
    public static var controllerQuorumBootstrapServers: Self {
        Self("controller.quorum.bootstrap.servers")
    }
    public static var controllerQuorumVoters: Self { Self("controller.quorum.voters") }
    public static var cordonedLogDirs: Self { Self("cordoned.log.dirs") }
    public static var followerReplicationThrottledReplicas: Self {
        Self("follower.replication.throttled.replicas")
    }
    public static var groupConsumerAssignors: Self { Self("group.consumer.assignors") }
    public static var groupCoordinatorRebalanceProtocols: Self {
        Self("group.coordinator.rebalance.protocols")
    }
    public static var groupShareAssignors: Self { Self("group.share.assignors") }
    public static var groupStreamsAssignors: Self { Self("group.streams.assignors") }
    public static var groupStreamsRackAwareAssignmentTags: Self {
        Self("group.streams.rack.aware.assignment.tags")
    }
    public static var kafkaMetricsReporters: Self { Self("kafka.metrics.reporters") }
    public static var leaderReplicationThrottledReplicas: Self {
        Self("leader.replication.throttled.replicas")
    }
    public static var listeners: Self { Self("listeners") }
    public static var logCleanupPolicy: Self { Self("log.cleanup.policy") }
    public static var logDir: Self { Self("log.dir") }
    public static var martletDynamicConfigsIgnored: Self { Self("martlet.dynamic.configs.ignored") }
    public static var match: Self { Self("match") }
    public static var metricReporters: Self { Self("metric.reporters") }
    public static var metrics: Self { Self("metrics") }
    public static var processRoles: Self { Self("process.roles") }
    public static var saslEnabledMechanisms: Self { Self("sasl.enabled.mechanisms") }
    public static var saslKerberosPrincipalToLocalRules: Self {
        Self("sasl.kerberos.principal.to.local.rules")
    }
    public static var saslOauthbearerExpectedAudience: Self {
        Self("sasl.oauthbearer.expected.audience")
    }
    public static var sslCipherSuites: Self { Self("ssl.cipher.suites") }
    public static var sslEnabledProtocols: Self { Self("ssl.enabled.protocols") }
    public static var streamsRackAwareAssignmentTags: Self {
        Self("streams.rack.aware.assignment.tags")
    }
}

extension ConfigKey<[String]?> {
    public static var advertisedListeners: Self { Self("advertised.listeners") }
    public static var earlyStartListeners: Self { Self("early.start.listeners") }
    public static var logDirs: Self { Self("log.dirs") }
    public static var martletGatewayAllowedOrigins: Self { Self("martlet.gateway.allowed.origins") }
    public static var martletInternalTopics: Self { Self("martlet.internal.topics") }
    public static var martletLinksDeletedTopics: Self { Self("martlet.links.deleted.topics") }
    public static var martletRemoteGracePeriods: Self { Self("martlet.remote.grace.periods") }
    public static var martletRepairAcceptedLoss: Self { Self("martlet.repair.accepted.loss") }
}
