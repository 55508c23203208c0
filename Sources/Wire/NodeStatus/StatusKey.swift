/// A configuration key with which DescribeConfigs requests a broker's state or work, instead of a
/// config. Martlet takes no API keys of its own, and Apache Kafka returns no entries for these.
///
/// The broker authorizes requests by `definition`, and the manual's table is generated from it.
package enum StatusKey: String, CaseIterable, Sendable {
    case share = "martlet.share.status"
    case tier = "martlet.remote.status"
    case recoveryPoint = "martlet.remote.recovery.point"
    case scrub = "martlet.scrub.status"
    case link = "martlet.link.status"
    case linkDryRun = "martlet.link.dry-run"
    case backup = "martlet.remote.backup"
    case pointStep = "martlet.remote.recovery.step"
    /// An incompatible digest or message needs another key.
    case comparison = "martlet.scrub.compare"
    case balancer = "martlet.balance.status"
    case brokerLoad = "martlet.balance.load"

    /// The config resource that a request names. The raw values are the protocol's codes.
    package enum Resource: Int8, Sendable {
        /// The broker that receives the request. ACLs of the cluster apply to it.
        case broker = 4
        case group = 32
    }

    /// An ACL operation on the resource.
    package enum Operation: Sendable {
        case alter, alterConfigs, clusterAction, describeConfigs
    }

    /// The rules of one key.
    package struct Definition: Sendable {
        package var resource = Resource.broker
        /// The operations that must all be allowed, in the order in which they are checked.
        package var needs: [Operation]
        /// Whether CLUSTER_ACTION suffices too, because brokers query each other.
        package var admitsBrokers = false
        /// Describes the configuration keys that follow this one; `nil` if it must be the only key.
        /// A request with such a key must name no other resource.
        package var arguments: String?
        /// The sentences for the manual.
        package var purpose: String
    }

    /// The resource, ACL, arguments and purpose of the key.
    package var definition: Definition {
        switch self {
        case .share:
            Definition(
                resource: .group, needs: [.describeConfigs],
                purpose: "Returns the delivery state of each share-partition that the broker leads."
            )
        case .tier:
            Definition(
                needs: [.describeConfigs],
                purpose:
                    "Returns the sizes and upload lag of each tiered partition that the broker "
                    + "leads.")
        case .recoveryPoint:
            Definition(
                needs: [.describeConfigs],
                purpose: "Returns the age of the newest recovery point, if the broker takes them.")
        case .scrub:
            Definition(
                needs: [.describeConfigs],
                purpose:
                    "Returns the state of the scrubber, of each repair, and of each comparison "
                    + "that found a difference or skipped a replica.")
        case .link:
            Definition(
                needs: [.describeConfigs], admitsBrokers: true,
                arguments: "optionally a link, then its topics",
                purpose: "Returns the broker's findings and partitions for each link.")
        case .linkDryRun:
            Definition(
                needs: [.alterConfigs, .alter], arguments: "a link, then each `KEY=VALUE`",
                purpose: "Connects to the source, and returns the findings for such a link.")
        case .backup:
            Definition(
                needs: [.alter], arguments: "a random ID",
                purpose:
                    "Requests a recovery point and returns its progress. The client repeats the "
                    + "request until `isBackedUp` is true.")
        case .pointStep:
            Definition(
                needs: [.clusterAction], arguments: "step, coordinator, round, argument",
                purpose: "Between brokers: performs one step of a recovery point.")
        case .comparison:
            Definition(
                needs: [.clusterAction], arguments: "the step, as JSON",
                purpose: "Between brokers: performs one step of a comparison of replicas.")
        case .balancer:
            Definition(
                needs: [.describeConfigs],
                purpose: "Returns the balancer's activity and moves, if the broker runs it.")
        case .brokerLoad:
            Definition(
                needs: [.clusterAction], arguments: "`all` or `moving`",
                purpose:
                    "Between brokers: returns disk space, damage, and the sizes and traffic of "
                    + "partitions.")
        }
    }

    /// Recognizes one resource of a request. Returns `nil` if it requests ordinary configs.
    ///
    /// - Parameter isOnlyResource: whether the request names no other resource.
    package init?(resourceType: Int8, keys: [String]?, isOnlyResource: Bool) {
        guard let keys, let key = keys.first.flatMap(Self.init(rawValue:)),
            key.definition.resource.rawValue == resourceType,
            key.definition.arguments == nil ? keys.count == 1 : isOnlyResource
        else { return nil }
        self = key
    }

    /// Returns the configuration keys of a request.
    package func keys(_ arguments: [String] = []) -> [String] { [rawValue] + arguments }

    /// Returns an entry of a response. Its name is the key and `suffixes`, separated by dots.
    package func entry(_ suffixes: String..., value: String) -> StatusEntry {
        (keys(suffixes).joined(separator: "."), value)
    }
}

/// An entry of the response to a `StatusKey`.
package typealias StatusEntry = (name: String, value: String)
