import KafkaWire
import Testing

@testable import KafkaSecurity

/// The index returns what a scan of all ACLs would, and examines few of them.
@Suite struct ACLIndexTests {
    private static let names = ["*", "a", "ab", "abc", "b", "\u{E9}", "e\u{301}", "e"]
    private static let principals = ["User:*", "User:a", "User:b", "Group:a", "User:a:b"]
    private static let hosts = ["*", "*", "10.0.0.1", "10.0.0.2", "10.0.0.0/31", "invalid"]
    private static let operations: [ACLOperation] = [.all, .read, .write, .describe]

    private func pick<Value>(_ values: [Value], _ random: inout SplitMix64) -> Value {
        values[Int.random(in: values.indices, using: &random)]
    }

    /// Returns an index after random insertions and removals, and its ACLs in order of id.
    private func randomACLs(_ count: Int, _ random: inout SplitMix64) -> (ACLIndex, [ACL]) {
        var index = ACLIndex()
        var all: [(id: KafkaUUID, acl: ACL)] = []
        for number in 0..<count {
            let acl = ACL(
                pick([.allow, .allow, .deny], &random), pick(Self.principals, &random),
                pick(Self.operations, &random), pick([.topic, .topic, .group], &random),
                pick(Self.names, &random), pick(ACLPattern.allCases, &random),
                host: pick(Self.hosts, &random))
            let id = KafkaUUID(high: 1, low: UInt64(number))
            index.insert(acl, id: id)
            all.append((id, acl))
            guard number % 3 == 2 else { continue }
            let removed = all.remove(at: Int.random(in: all.indices, using: &random))
            index.remove(removed.acl, id: removed.id)
        }
        return (index, all.map(\.acl))
    }

    private func applies(_ acl: ACL, to requester: Requester) -> Bool {
        [requester.principal, Principal(user: "*")].contains { $0 == Principal(acl.principal) }
            && ["*", requester.host, "10.0.0.0/31"].contains(acl.host)
    }

    private func scanAllows(
        _ acls: [ACL], _ operation: ACLOperation, _ name: String, _ requester: Requester
    ) -> Bool? {
        let covering = acls.filter { $0.covers(name) }
        guard !covering.isEmpty else { return nil }
        let own = covering.filter {
            applies($0, to: requester)
                && ([.all, operation].contains($0.operation)
                    || $0.permission == .allow && $0.operation.implies(operation))
        }
        return !own.isEmpty && own.allSatisfy { $0.permission == .allow }
    }

    private func scanAllowsAny(
        _ acls: [ACL], _ operation: ACLOperation, _ requester: Requester, isOpen: Bool
    ) -> Bool {
        let own = acls.filter {
            applies($0, to: requester) && [.all, operation].contains($0.operation)
        }
        let denied = own.filter { $0.permission == .deny }
        func isWildcard(_ acl: ACL) -> Bool { acl.pattern == .literal && acl.name == "*" }
        if denied.contains(where: isWildcard) { return false }
        if own.contains(where: isWildcard) { return true }
        if isOpen, !acls.contains(where: isWildcard) { return true }
        return own.contains { acl in
            acl.permission == .allow
                && !denied.contains {
                    $0.covers(acl.name) && ($0.pattern == .prefixed || acl.pattern == .literal)
                }
        }
    }

    @Test(arguments: [1, 2] as [UInt64])
    func decisionsMatchAScan(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let requesters = [
            Principal(user: "a"), .init(user: "a:b"), .init(type: "User:a", name: "b"),
        ]
        .map { Requester($0, host: "10.0.0.1") }
        for round in 0..<120 {
            let (index, all) = randomACLs(round % 60, &random)
            let acls = all.filter { $0.resource == .topic }
            var settings = Authorizer.Settings()
            let isOpen = Bool.random(using: &random)
            settings.allowsWithoutRules = isOpen
            let authorizer = Authorizer(settings, index: index)
            try #require(authorizer.count == all.count)
            for requester in requesters {
                let operation = pick([.read, .write, .describe] as [ACLOperation], &random)
                try #require(
                    authorizer.allowsAny(operation, .topic, by: requester)
                        == scanAllowsAny(acls, operation, requester, isOpen: isOpen))
                for name in Self.names {
                    try #require(
                        authorizer.allows(operation, .topic, name, by: requester)
                            == (scanAllows(acls, operation, name, requester) ?? isOpen))
                }
            }
        }
    }

    @Test func everyNameWithAGrantedPrefixIsAllowed() throws {
        var random = SplitMix64(seed: 4)
        let requester = Requester(Principal(user: "a"), host: "10.0.0.1")
        var found: Set<String> = []
        for round in 0..<600 {
            let (index, all) = randomACLs(round % 30, &random)
            let acls = all.filter { $0.resource == .topic }
            let authorizer = Authorizer(Authorizer.Settings(), index: index)
            let operation = pick([.read, .write, .describe] as [ACLOperation], &random)
            for name in Self.names {
                guard let prefix = authorizer.grantedPrefix(operation, .topic, name, by: requester)
                else { continue }
                found.insert(prefix)
                try #require(name.utf8.starts(with: prefix.utf8))
                for other in Self.names + [prefix + "x"] where other.utf8.starts(with: prefix.utf8)
                {
                    try #require(scanAllows(acls, operation, other, requester) == true)
                }
            }
        }
        #expect(found.isSuperset(of: ["", "a", "ab"]))
    }

    @Test func suspendedSearchesMatchAScan() throws {
        var random = SplitMix64(seed: 3)
        let (index, acls) = randomACLs(600, &random)
        #expect(acls.allSatisfy(index.contains))
        func some<Value>(_ values: [Value]) -> Value? {
            Bool.random(using: &random) ? pick(values, &random) : nil
        }
        for _ in 0..<500 {
            var filter = ACLFilter()
            filter.resource = some([.topic, .group, .user])
            filter.pattern =
                some([.exactly(.literal), .exactly(.prefixed), .exactly(nil)]) ?? .covering
            filter.name = some(Self.names)
            filter.principal = some(Self.principals)
            filter.host = some(Self.hosts)
            filter.operation = some(Self.operations)
            filter.permission = some(ACLPermission.allCases)
            var search = ACLSearch(filter, in: index)
            var budget = 7
            while !search.advance(budget: &budget) { budget = 7 }
            let found = search.matches.sorted { $0.id < $1.id }.map(\.acl)
            try #require(found == acls.filter(filter.matches))
        }
    }

    @Test func lookupsExamineOnlyTheirPrincipalOrResource() {
        var index = ACLIndex()
        func add(_ acl: ACL) { index.insert(acl, id: KafkaUUID(high: 1, low: UInt64(index.count))) }
        for number in 0..<2000 {
            add(ACL(.allow, "User:service", .write, .topic, "topic-\(number)"))
            add(ACL(.allow, "User:reader-\(number)", .read, .topic, "*"))
        }
        for (user, isAllowed) in [("service", true), ("reader-7", false), ("other", false)] {
            var lookup = AccessLookup(
                index: index, requester: Requester(Principal(user: user), host: "10.0.0.1"))
            let mayWriteAny = lookup.allowsAny(.write, .topic, allowsWithoutRules: false)
            let mayWrite = lookup.allows(.write, .topic, "topic-7")
            #expect(mayWriteAny == isAllowed && mayWrite == isAllowed)
            #expect(lookup.examined <= 5)
        }
        for (name, principal) in [("topic-7", nil), (nil, "User:reader-7"), ("*", "User:reader-7")]
            as [(String?, String?)]
        {
            var filter = ACLFilter()
            filter.name = name
            filter.principal = principal
            var search = ACLSearch(filter, in: index)
            var budget = 1
            let isComplete = search.advance(budget: &budget)
            #expect(isComplete && search.matches.count == 1)
        }
    }
}
