import ClusterController
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

/// Formats metadata objects as single lines, like the `toString` of Kafka's classes.
enum ImageText {
    /// Formats values as Java prints a list: `[a, b]`.
    static func list(_ values: [some CustomStringConvertible]) -> String {
        "[" + values.map(\.description).joined(separator: ", ") + "]"
    }

    private static func optional(_ value: String?) -> String {
        value.map { "Optional[\($0)]" } ?? "Optional.empty"
    }

    private static func protocolName(_ number: Int16) -> String {
        ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"].indices.contains(Int(number))
            ? ["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"][Int(number)] : "\(number)"
    }

    private static func listeners(_ endpoints: [Endpoint]) -> String {
        let texts = endpoints.sorted { $0.listener < $1.listener }.map { endpoint in
            "Endpoint(listenerName='\(endpoint.listener)', "
                + "securityProtocol=\(protocolName(endpoint.securityProtocol)), "
                + "host='\(endpoint.host)', port=\(endpoint.port))"
        }
        return list(texts)
    }

    private static func features(_ features: [String: VersionRange]) -> String {
        let texts = features.sorted { $0.key < $1.key }.map { name, range in
            let levels =
                range.min == range.max
                ? "\(range.min)" : range.max == .max ? "\(range.min)+" : "\(range.min)-\(range.max)"
            return "\(name): \(levels)"
        }
        return "{" + texts.joined(separator: ", ") + "}"
    }

    static func text(_ broker: BrokerRegistration) -> String {
        "BrokerRegistration(id=\(broker.id), epoch=\(broker.epoch), "
            + "incarnationId=\(broker.incarnationID), listeners=\(listeners(broker.endpoints)), "
            + "supportedFeatures=\(features(broker.features)), rack=\(optional(broker.rack)), "
            + "fenced=\(broker.isFenced), inControlledShutdown=\(broker.inControlledShutdown), "
            + "isMigratingZkBroker=\(broker.isMigratingZkBroker), "
            + "directories=\(list(broker.logDirs)), "
            + "cordonedDirectories=\(broker.cordonedLogDirs.map(list) ?? "null"))"
    }

    static func text(_ controller: ControllerRegistration) -> String {
        "ControllerRegistration(id=\(controller.id), incarnationId=\(controller.incarnationID), "
            + "zkMigrationReady=\(controller.zkMigrationReady), "
            + "listeners=\(listeners(controller.endpoints)), "
            + "supportedFeatures=\(features(controller.features)))"
    }

    static func text(_ partition: PartitionImage) -> String {
        "PartitionRegistration(replicas=\(list(partition.replicas)), "
            + "directories=\(list(partition.directories)), isr=\(list(partition.isr)), "
            + "removingReplicas=\(list(partition.removingReplicas)), "
            + "addingReplicas=\(list(partition.addingReplicas)), "
            + "elr=\(list(partition.eligibleLeaderReplicas)), "
            + "lastKnownElr=\(list(partition.lastKnownELR)), leader=\(partition.leader), "
            + "leaderRecoveryState=\(partition.isRecovering ? "RECOVERING" : "RECOVERED"), "
            + "leaderEpoch=\(partition.leaderEpoch), partitionEpoch=\(partition.partitionEpoch))"
    }

    // MARK: Security

    /// Returns the name of an enumerated value, or `UNKNOWN`.
    private static func name<Term: RawRepresentable>(
        _: Term.Type, _ number: Int8, _ name: KeyPath<Term, String>
    ) -> String where Term.RawValue == Int8 {
        Term(rawValue: number)?[keyPath: name] ?? "UNKNOWN"
    }

    static func text(_ acl: AccessControlEntryRecord) -> String {
        "StandardAcl[resourceType=\(name(ACLResource.self, acl.resourceType, \.name)), "
            + "resourceName=\(acl.resourceName), "
            + "patternType=\(name(ACLPattern.self, acl.patternType, \.name)), "
            + "principal=\(acl.principal), "
            + "host=\(acl.host), operation=\(name(ACLOperation.self, acl.operation, \.name)), "
            + "permissionType=\(name(ACLPermission.self, acl.permissionType, \.name))]"
    }

    static func text(_ credential: UserScramCredentialRecord) -> String {
        "ScramCredentialData(salt=\(Hex.encode(credential.salt)), "
            + "storedKey=\(Hex.encode(credential.storedKey)), "
            + "serverKey=\(Hex.encode(credential.serverKey)), "
            + "iterations=\(credential.iterations))"
    }

    /// Formats a delegation token as Kafka's metadata shell does, with its irregular parentheses.
    static func text(_ token: DelegationTokenRecord) -> String {
        "DelegationTokenDatatokenId=\(token.tokenID)(owner=\(token.owner)"
            + "(tokenRequester=\(token.requester)"
            + "(renewers=\(token.renewers.joined(separator: " ")), "
            + "issueTimestamp=\(token.issueTimestamp), maxTimestamp=\(token.maxTimestamp)), "
            + "expiryTimestamp=\(token.expirationTimestamp)"
    }

    // MARK: Quotas

    /// Formats a quota entity as `clientId(a)_ip(b)_user(c)`. A default entity has an empty name.
    static func text(_ entity: ClientQuotaEntity) -> String {
        [("client-id", "clientId"), ("ip", "ip"), ("user", "user")].compactMap { type, title in
            entity[type].map { "\(title)(\(escape($0.name ?? "")))" }
        }.joined(separator: "_")
    }

    private static func escape(_ text: String) -> String {
        String(text.flatMap { "\\()".contains($0) ? ["\\", $0] : [$0] })
    }
}
