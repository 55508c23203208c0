/// An operation that an ACL allows or denies (KIP-11). The raw values are the protocol's codes.
public enum ACLOperation: Int8, CaseIterable, Sendable {
    /// In an ACL, matches every operation.
    case all = 2
    case read = 3
    case write = 4
    case create = 5
    case delete = 6
    case alter = 7
    case describe = 8
    case clusterAction = 9
    case describeConfigs = 10
    case alterConfigs = 11
    case idempotentWrite = 12
    case createTokens = 13
    case describeTokens = 14
    case twoPhaseCommit = 15

    /// Kafka's name, such as `DESCRIBE_CONFIGS`.
    public var name: String { "\(self)".upperCased }

    /// Returns whether an ACL that allows this operation also allows `other`. A deny ACL implies no
    /// other operation.
    func implies(_ other: ACLOperation) -> Bool {
        switch other {
        case .describe: [.describe, .read, .write, .delete, .alter].contains(self)
        case .describeConfigs: self == .describeConfigs || self == .alterConfigs
        default: self == other
        }
    }
}

/// A resource type to which ACLs apply. The raw values are the protocol's codes.
public enum ACLResource: Int8, CaseIterable, Sendable {
    case topic = 2
    case group = 3
    case cluster = 4
    case transactionalID = 5
    case delegationToken = 6
    case user = 7

    /// Kafka's name, such as `TRANSACTIONAL_ID`.
    public var name: String { "\(self)".upperCased }

    /// The only name of the cluster resource in ACLs.
    public static let clusterName = "kafka-cluster"

    /// The operations that apply to this resource type, ordered by code.
    public var operations: [ACLOperation] {
        switch self {
        case .topic:
            [.read, .write, .create, .delete, .alter, .describe, .describeConfigs, .alterConfigs]
        case .group: [.read, .delete, .describe, .describeConfigs, .alterConfigs]
        case .cluster:
            [
                .create, .alter, .describe, .clusterAction, .describeConfigs, .alterConfigs,
                .idempotentWrite,
            ]
        case .transactionalID: [.write, .describe, .twoPhaseCommit]
        case .delegationToken: [.describe]
        case .user: [.createTokens, .describeTokens]
        }
    }
}

/// How an ACL's resource name is matched. The raw values are the protocol's codes.
public enum ACLPattern: Int8, CaseIterable, Sendable {
    /// Matches the whole name; `*` matches any name.
    case literal = 3
    /// Matches a prefix of the name.
    case prefixed = 4

    /// Kafka's name, such as `PREFIXED`.
    public var name: String { "\(self)".upperCased }
}

/// Whether an ACL allows or denies. The raw values are the protocol's codes.
public enum ACLPermission: Int8, CaseIterable, Sendable {
    case deny = 2
    case allow = 3

    /// Kafka's name, such as `ALLOW`.
    public var name: String { "\(self)".upperCased }
}

extension String {
    /// The string in upper snake case: `describeConfigs` becomes `DESCRIBE_CONFIGS`.
    fileprivate var upperCased: String {
        var text = ""
        var isAfterLower = false
        for character in self {
            if character.isUppercase, isAfterLower { text.append("_") }
            text += character.uppercased()
            isAfterLower = character.isLowercase
        }
        return text
    }
}
