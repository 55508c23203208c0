import KafkaText
import MartletClient
import ToolSupport

/// An enumeration whose values brokers send as strings.
protocol BrokerStringEnum: RawRepresentable, CaseIterable where RawValue == String {
    /// The enum case that represents a string from the broker that matches no other case.
    static var unknown: Self { get }
}

extension BrokerStringEnum {
    /// Creates the case with this name, ignoring letter case, or else `unknown`.
    init(named name: String) {
        self = Self.allCases.first { $0.rawValue.lowercased() == name.lowercased() } ?? .unknown
    }
}

/// State of a group, as brokers spell it.
enum GroupState: String, BrokerStringEnum {
    case unknown = "Unknown"
    case preparingRebalance = "PreparingRebalance"
    case completingRebalance = "CompletingRebalance"
    case stable = "Stable"
    case dead = "Dead"
    case empty = "Empty"
    case assigning = "Assigning"
    case reconciling = "Reconciling"
    case notReady = "NotReady"

    /// The states that classic groups and consumer groups go through.
    static let consumerGroupStates: [GroupState] = [
        .preparingRebalance, .completingRebalance, .stable, .dead, .empty, .assigning, .reconciling,
    ]
}

/// Type of a group, as brokers spell it.
enum GroupType: String, BrokerStringEnum {
    case unknown = "Unknown"
    case consumer = "Consumer"
    case classic = "Classic"
    case share = "Share"
    case streams = "Streams"
}

extension GroupListing {
    /// The group's type; `nil` if the broker does not report it.
    var groupType: GroupType? { type.isEmpty ? nil : GroupType(named: type) }
    var typeName: String { GroupType(named: type).rawValue }
    var stateName: String { GroupState(named: state).rawValue }
}

extension AdminSession {
    /// Returns the address of each live broker.
    func brokerAddresses() throws -> [BrokerID: BrokerAddress] {
        let nodes = try call { try await $0.describeCluster().nodes }
        return Dictionary(nodes.map { ($0.id, $0.address) }) { first, _ in first }
    }

    /// Describes consumer groups, with one result per ID. Groups with another protocol type yield
    /// an error.
    func describeConsumerGroups(
        _ ids: [String]
    ) throws -> UTF8Dictionary<Result<GroupDescription, ClientError>> {
        try call { await $0.describeGroups(exactIDs: ids) }.mapValues { result in
            result.flatMap { group in
                guard group.isConsumerGroup else {
                    let message =
                        "Group '\(group.id)' is not a consumer group: its protocol type is "
                        + "'\(group.protocolType)'."
                    return .failure(.broker(.inconsistentGroupProtocol, message: message))
                }
                return .success(group)
            }
        }
    }
}

extension GroupDescription {
    var groupState: GroupState { GroupState(named: state) }

    /// Whether the group's protocol type is `consumer`, or empty as for a group that only commits
    /// offsets.
    fileprivate var isConsumerGroup: Bool { ["", "consumer"].contains(protocolType) }
}
