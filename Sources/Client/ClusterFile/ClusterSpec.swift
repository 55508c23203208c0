import KafkaConfig
import KafkaSecurity
import KafkaText
import NodeStatus

/// The topics, broker configs, users, ACLs and quotas that files describe or a cluster has.
package struct ClusterSpec: Sendable {
    /// A top-level key of the file.
    package enum Section: String, CaseIterable, Sendable {
        case topics, brokers, users, acls, quotas
    }

    /// The value of a config, a quota or a password.
    package struct Setting: Sendable {
        /// Nil if the cluster does not reveal the value, or if it is `missing`.
        package var value: String?
        /// Whether the value must not be printed.
        package var isSecret: Bool
        package var place: Place
        /// Why an export's reference to a secret has no value. That is an error only if the secret
        /// must be set.
        var missing: ClusterFileError?

        package init(_ value: String?, isSecret: Bool = false, place: Place = .cluster) {
            self.value = value
            self.isSecret = isSecret
            self.place = place
        }
    }

    /// Something that has configs.
    package enum Owner: Hashable, Sendable {
        case topic(String)
        /// One broker, or all brokers for nil.
        case broker(Int32?)
        /// The name of each entity type (`user`, `client-id`, `ip`); nil for its default.
        case quota([String: UTF8Key?])
    }

    /// A topic, a broker or a quota entity.
    package struct Resource: Sendable {
        package var owner: Owner
        package var configs: [String: Setting]
        package var place: Place
        /// Nil if the file leaves it to the cluster, as for `replicationFactor`.
        package var partitions: Int32?
        package var replicationFactor: Int16?
        /// The values that a cluster's topic has or would have without its own, as far as known.
        package var inherited: [String: String] = [:]
        /// Whether a partition of a cluster's topic has no leader.
        package var isOffline = false
        /// Whether a replica of a topic is on a stopped broker, or in a failed directory.
        package var hasOfflineReplicas = false

        package init(_ owner: Owner, configs: [String: Setting] = [:], place: Place = .cluster) {
            self.owner = owner
            self.configs = configs
            self.place = place
        }
    }

    /// A SCRAM mechanism.
    package enum Mechanism: String, CaseIterable, Sendable {
        case sha256 = "SCRAM-SHA-256"
        case sha512 = "SCRAM-SHA-512"
    }

    /// A user and a mechanism, which identify a SCRAM credential.
    package struct Account: Hashable, Sendable {
        @ComparedByBytes package var user: String
        package var mechanism: Mechanism

        package init(_ user: String, _ mechanism: Mechanism) {
            self.user = user
            self.mechanism = mechanism
        }
    }

    /// A SCRAM credential.
    package struct Credential: Sendable {
        package var account: Account
        /// Nil to keep the count of an existing credential.
        package var iterations: Int32?
        package var password: Setting?
        package var place = Place.cluster
        /// Whether the file leaves the user's mechanisms to the default.
        var hasDefaultMechanism = false

        package init(_ account: Account, iterations: Int32?) {
            self.account = account
            self.iterations = iterations
        }
    }

    /// The sections that are present, with their first places.
    package var sections: [Section: Place] = [:]
    /// The ID of the only cluster to which the file may be applied, if it names one.
    package var cluster: (id: String, place: Place)?
    package var resources: [Resource] = []
    package var credentials: [Credential] = []
    package var acls: [(acl: ACL, place: Place)] = []
    /// The descriptions of the items whose unusual names are meant as written.
    var verbatim = UTF8Set()

    package init() {}

    /// The name of a quota's default entity.
    package static let defaultEntity = "<default>"
    /// The file's key for each entity type of a quota.
    static let entityTypes: [(key: String, type: String)] = [
        ("user", "user"), ("clientId", "client-id"), ("ip", "ip"),
    ]

    /// Returns whether Martlet writes a config itself, so that no file may contain it.
    static func isManaged(_ key: String) -> Bool {
        key.hasPrefix("martlet.link.")
            || key.hasPrefix("martlet.") && BrokerConfigs.dynamicOnly.contains(key)
                && !balancerRequests.contains(key)
            || key == "martlet.remote.restore" || key == "martlet.remote.deleting"
            || [.pointStep, .scrub].contains(StatusKey(rawValue: key))
    }

    /// Returns whether a config is neither exported nor pruned. Throttles belong to a reassignment,
    /// `martlet.read.only` to a migration, and `martlet.table.request` to `martlet tables`.
    static func isState(_ key: String) -> Bool {
        isManaged(key) || key.contains(".replication.throttled.") || key == "martlet.read.only"
            || key == "replica.alter.log.dirs.io.max.bytes.per.second"
            || key == ConfigKey.martletTableRequest.name || balancerRequests.contains(key)
            || key.hasPrefix(chartMarkPrefix)
    }

    /// The prefix of the keys in which the Helm chart records the brokers that it is removing.
    private static let chartMarkPrefix = "helm.marked.broker."

    /// The keys with which an operator pauses the balancer and removes brokers. A file may set
    /// them, but pruning must not end a pause or a drain.
    private static let balancerRequests = [
        ConfigKey.martletBalancePaused.name, ConfigKey.martletBalanceRemoveBrokers.name,
    ]
}

extension ClusterSpec.Owner: CustomStringConvertible {
    /// The section that lists such owners.
    package var section: ClusterSpec.Section {
        switch self {
        case .topic: .topics
        case .broker: .brokers
        case .quota: .quotas
        }
    }

    package var description: String {
        switch self {
        case .topic(let name): "topic \(name.yaml)"
        case .broker(let id): "broker \(id.map { String($0) } ?? "default")"
        case .quota: "quota " + fields.map { "\($0.key)=\($0.value)" }.joined(separator: " ")
        }
    }

    /// The keys and YAML values that identify the owner in a file.
    var fields: [(key: String, value: String)] {
        switch self {
        case .topic(let name): [("name", name.yaml)]
        case .broker(let id): [("id", id.map { String($0) } ?? "default")]
        case .quota(let entity):
            ClusterSpec.entityTypes.compactMap { key, type in
                entity[type].map { (key, $0?.string.yaml ?? ClusterSpec.defaultEntity) }
            }
        }
    }
}

extension ClusterSpec.Account: CustomStringConvertible {
    package var description: String { "user \(user.yaml) \(mechanism.rawValue)" }
}

extension ACL {
    /// The ACL on one line.
    var summary: String {
        "acl \(permission.name.lowercased()) \(principal.yaml) \(operation.name.lowercased()) on "
            + "\(resource.name.lowercased()) \(pattern == .prefixed ? "prefix " : "")\(name.yaml)"
            + (host == Self.wildcard ? "" : " from \(host.yaml)")
    }
}
