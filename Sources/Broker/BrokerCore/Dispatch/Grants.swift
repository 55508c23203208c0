import KafkaSecurity
import KafkaText

/// A permission that was granted to a caller.
struct Grant: Hashable {
    let operation: ACLOperation
    let resource: ACLResource
    let name: UTF8Key
}

/// A cache of the permissions that the current ACLs have granted to a connection's client.
struct Grants {
    private var grantor: Authorizer.Identity?
    private var known: Set<Grant> = []
    /// The most recent hit; clients usually repeat the same operation.
    private var last: Grant?
    var prefixes = PrefixGrants()
    /// The cache is cleared when it reaches this size.
    static let limit = 4096

    /// Returns whether `authorizer` has granted the permission. Discards grants from an earlier
    /// authorizer.
    mutating func contains(_ grant: Grant, of authorizer: Authorizer) -> Bool {
        if grantor === authorizer.identity {
            if grant == last { return true }
            guard prefixes.covers(grant) || known.contains(grant) else { return false }
            last = grant
            return true
        }
        self = Grants()
        grantor = authorizer.identity
        return false
    }

    mutating func insert(_ grant: Grant) {
        if known.count >= Self.limit { known = [] }
        known.insert(grant)
    }
}

/// The permissions of one requester, under one authorizer, that hold for all names with a prefix.
struct PrefixGrants {
    private static let maxCount = 32
    /// A prefix is sought once in this many decisions. The search costs as much as a decision, and
    /// finds nothing for a requester with only literal ACLs.
    private static let searchInterval = 7

    /// The grants, each with a prefix as its name.
    private var grants: [Grant] = []
    private var decisions = 0

    /// Returns whether a known prefix implies a permission.
    func covers(_ grant: Grant) -> Bool {
        grants.contains {
            $0.operation == grant.operation && $0.resource == grant.resource
                && grant.name.string.hasBytePrefix($0.name.string)
        }
    }

    /// Notes a permission that no known prefix implies. Learns nothing if an audit log must name
    /// each resource.
    mutating func learn(from grant: Grant, of requester: Requester, in view: BrokerView) {
        decisions += 1
        guard decisions.isMultiple(of: Self.searchInterval), grants.count < Self.maxCount,
            !view.auditsGrants,
            let prefix = view.authorizer?.grantedPrefix(
                grant.operation, grant.resource, grant.name.string, by: requester)
        else { return }
        grants.append(
            Grant(operation: grant.operation, resource: grant.resource, name: UTF8Key(prefix)))
    }
}
