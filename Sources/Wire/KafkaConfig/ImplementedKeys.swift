/// The Kafka broker configs that this version implements. Any other configs that are set are listed
/// in one warning at startup.
public enum ImplementedKeys {
    /// The names of the implemented configs.
    public static let all: Set<String> = {
        var keys = Set(own + cluster)
        for definition in TopicConfigs.all where !withoutEffect.contains(definition.name) {
            for synonym in TopicConfigs.synonyms(definition.name) { keys.insert(synonym.name) }
        }
        return keys
    }()

    private static let own = [
        "process.roles", "node.id", "broker.id", "broker.rack", "listeners",
        "advertised.listeners", "listener.security.protocol.map", "controller.listener.names",
        "inter.broker.listener.name", "controller.quorum.voters",
        "controller.quorum.bootstrap.servers", "controller.quorum.auto.join.enable",
        "controller.quorum.election.timeout.ms", "controller.quorum.fetch.timeout.ms",
        "controller.quorum.election.backoff.max.ms", "controller.quorum.request.timeout.ms",
        "controller.quorum.retry.backoff.ms", "controller.quorum.fetch.max.bytes",
        "controller.quorum.fetch.snapshot.max.bytes", "log.dir", "log.dirs", "metadata.log.dir",
        "num.network.threads", "num.io.threads", "connections.max.idle.ms",
        "socket.request.max.bytes", "num.partitions",
        "default.replication.factor", "auto.create.topics.enable", "delete.topic.enable",
        "cordoned.log.dirs", "fetch.max.bytes",
        "max.request.partition.size.limit", "max.incremental.fetch.session.cache.slots",
        "metadata.log.max.record.bytes.between.snapshots",
        "metadata.log.max.snapshot.interval.ms", "metadata.log.segment.bytes",
        "metadata.log.segment.ms", "metadata.max.retention.bytes", "metadata.max.retention.ms",
        "metadata.max.idle.interval.ms",
        "replica.high.watermark.checkpoint.interval.ms",
        "log.flush.offset.checkpoint.interval.ms",
        "log.flush.start.offset.checkpoint.interval.ms", "log.retention.check.interval.ms",
        "log.cleaner.backoff.ms", "log.cleaner.enable", "log.cleaner.dedupe.buffer.size",
        "log.cleaner.io.buffer.size", "log.cleaner.io.buffer.load.factor", "log.cleaner.threads",
        "log.cleaner.io.max.bytes.per.second", "config.providers",
        "producer.id.expiration.ms", "min.insync.replicas",
        "group.min.session.timeout.ms", "group.max.session.timeout.ms", "group.max.size",
        "group.initial.rebalance.delay.ms", "group.coordinator.rebalance.protocols",
        "group.consumer.session.timeout.ms", "group.consumer.min.session.timeout.ms",
        "group.consumer.max.session.timeout.ms", "group.consumer.heartbeat.interval.ms",
        "group.consumer.min.heartbeat.interval.ms", "group.consumer.max.heartbeat.interval.ms",
        "group.consumer.assignment.interval.ms", "group.consumer.min.assignment.interval.ms",
        "group.consumer.max.assignment.interval.ms", "group.consumer.max.size",
        "group.consumer.assignors", "group.consumer.migration.policy",
        "group.consumer.regex.refresh.interval.ms", "offset.metadata.max.bytes",
        "group.streams.session.timeout.ms", "group.streams.min.session.timeout.ms",
        "group.streams.max.session.timeout.ms", "group.streams.heartbeat.interval.ms",
        "group.streams.min.heartbeat.interval.ms", "group.streams.max.heartbeat.interval.ms",
        "group.streams.assignment.interval.ms", "group.streams.min.assignment.interval.ms",
        "group.streams.max.assignment.interval.ms", "group.streams.task.offset.interval.ms",
        "group.streams.min.task.offset.interval.ms", "group.streams.initial.rebalance.delay.ms",
        "group.streams.acceptable.recovery.lag", "group.streams.num.standby.replicas",
        "group.streams.max.standby.replicas", "group.streams.rack.aware.assignment.tags",
        "group.streams.max.size",
        "offsets.retention.minutes", "offsets.retention.check.interval.ms",
        "offsets.topic.num.partitions", "offsets.topic.replication.factor",
        "offsets.topic.segment.bytes", "offsets.topic.compression.codec",
        "unstable.feature.versions.enable", "martlet.durability",
        "martlet.flush.interval.ms", "martlet.flush.interval.bytes",
        "request.timeout.ms",
        "transaction.max.timeout.ms", "transactional.id.expiration.ms",
        "transaction.abort.timed.out.transaction.cleanup.interval.ms",
        "transaction.remove.expired.transaction.cleanup.interval.ms",
        "transaction.partition.verification.enable", "transaction.two.phase.commit.enable",
        "add.partitions.to.txn.retry.backoff.max.ms",
        "transaction.state.log.replication.factor", "transaction.state.log.num.partitions",
        "transaction.state.log.segment.bytes", "transaction.state.log.min.isr",
        "martlet.admin.listener", "martlet.log.format", "martlet.otlp.endpoint",
        "martlet.otlp.interval.ms", "martlet.gateway.listener", "martlet.gateway.allowed.origins",
        "martlet.connect.enabled", "martlet.connect.memory.max", "martlet.gateway.memory.max",
        "telemetry.max.bytes", "martlet.memory.max", "queued.max.requests",
        "queued.max.request.bytes",
        "max.connections", "max.connection.creation.rate", "max.connections.per.ip",
        "max.connections.per.ip.overrides", "socket.send.buffer.bytes",
        "socket.receive.buffer.bytes",
        "ssl.keystore.type", "ssl.keystore.location", "ssl.keystore.password", "ssl.key.password",
        "ssl.keystore.key", "ssl.keystore.certificate.chain", "ssl.truststore.type",
        "ssl.truststore.location", "ssl.truststore.password", "ssl.truststore.certificates",
        "ssl.client.auth", "ssl.principal.mapping.rules",
        "ssl.enabled.protocols", "ssl.cipher.suites", "ssl.protocol", "ssl.allow.dn.changes",
        "ssl.allow.san.changes", "ssl.engine.factory.class", "principal.builder.class",
        "martlet.dynamic.configs.ignored", "sasl.server.callback.handler.class",
        "sasl.oauthbearer.jwt.validator.class", "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
        "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms",
        "ssl.endpoint.identification.algorithm", "sasl.enabled.mechanisms", "sasl.jaas.config",
        "sasl.mechanism.inter.broker.protocol", "sasl.mechanism.controller.protocol",
        "sasl.oauthbearer.jwks.endpoint.url", "sasl.oauthbearer.jwks.endpoint.refresh.ms",
        "sasl.oauthbearer.expected.audience", "sasl.oauthbearer.expected.issuer",
        "sasl.oauthbearer.allow.unverified.audience", "sasl.oauthbearer.allow.unverified.issuer",
        "sasl.oauthbearer.sub.claim.name", "sasl.oauthbearer.clock.skew.seconds",
        "sasl.kerberos.service.name", "sasl.kerberos.principal.to.local.rules",
        "delegation.token.secret.key", "delegation.token.max.lifetime.ms",
        "delegation.token.expiry.time.ms", "delegation.token.expiry.check.interval.ms",
        "sasl.server.max.receive.size", "connections.max.reauth.ms",
        "connection.failed.authentication.delay.ms", "quota.window.num",
        "quota.window.size.seconds", "authorizer.class.name", "martlet.audit.log",
        "martlet.unauthenticated.connections.max",
    ]

    /// Configs that apply only to a cluster of several nodes.
    private static let cluster = [
        "broker.session.timeout.ms", "broker.heartbeat.interval.ms",
        "initial.broker.registration.timeout.ms", "security.inter.broker.protocol",
        "replica.lag.time.max.ms", "replica.fetch.max.bytes", "replica.fetch.response.max.bytes",
        "replica.fetch.wait.max.ms", "replica.fetch.min.bytes", "replica.fetch.backoff.ms",
        "replica.socket.timeout.ms", "replica.selector.class", "num.replica.fetchers",
        "auto.leader.rebalance.enable", "leader.imbalance.check.interval.seconds",
        "unclean.leader.election.interval.ms", "martlet.fast.failover.ms",
    ]

    /// Topic configs that this version accepts, stores and describes, but does not act on.
    private static let withoutEffect: Set<String> = [
        "preallocate", "local.retention.ms", "local.retention.bytes", "remote.copy.lag.ms",
        "remote.copy.lag.bytes", "flush.messages", "flush.ms",
    ]
}
