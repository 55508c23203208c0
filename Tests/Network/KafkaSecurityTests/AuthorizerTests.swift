import KafkaSecurity
import Testing

/// Tests authorization decisions against Kafka's ACL semantics.
@Suite struct AuthorizerTests {
    private let alice = Requester(Principal(user: "alice"), host: "10.1.2.3")

    private func authorizer(
        _ rules: [ACL], _ change: (inout Authorizer.Settings) -> Void = { _ in }
    ) -> Authorizer {
        var settings = Authorizer.Settings()
        change(&settings)
        return Authorizer(settings, rules)
    }

    private func mayRead(_ topic: String, by rules: ACL...) -> Bool {
        authorizer(rules).allows(.read, .topic, topic, by: alice)
    }

    @Test func deniesWithoutACL() {
        #expect(!mayRead("orders"))
        #expect(!mayRead("orders", by: ACL(.allow, "User:bob", .read, .topic, "orders")))
        #expect(!mayRead("orders", by: ACL(.allow, "User:alice", .write, .topic, "orders")))
        #expect(!mayRead("orders", by: ACL(.allow, "User:alice", .read, .group, "orders")))
        #expect(!mayRead("orders", by: ACL(.allow, "Group:alice", .read, .topic, "orders")))
        #expect(mayRead("orders", by: ACL(.allow, "User:alice", .read, .topic, "orders")))
    }

    @Test func wildcardsMatchAllPrincipalsAndResources() {
        #expect(mayRead("orders", by: ACL(.allow, "User:*", .read, .topic, "orders")))
        #expect(mayRead("orders", by: ACL(.allow, "User:alice", .read, .topic, "*")))
        #expect(mayRead("orders", by: ACL(.allow, "User:alice", .all, .topic, "orders")))
        // In a prefixed ACL, `*` is not a wildcard.
        #expect(!mayRead("orders", by: ACL(.allow, "User:alice", .read, .topic, "*", .prefixed)))
    }

    @Test(arguments: [
        ("orders", "orders", true), ("orders-eu", "orders", true), ("order", "orders", false),
        ("öre", "ö", true), ("orders", "", true),
    ])
    func prefixedACLsMatchByPrefix(topic: String, prefix: String, expected: Bool) {
        let rule = ACL(.allow, "User:alice", .read, .topic, prefix, .prefixed)
        #expect(mayRead(topic, by: rule) == expected)
    }

    @Test func denyOverridesAllow() {
        let allowing = ACL(.allow, "User:alice", .all, .topic, "orders")
        for denying in [
            ACL(.deny, "User:alice", .read, .topic, "orders"),
            ACL(.deny, "User:*", .read, .topic, "*"),
            ACL(.deny, "User:alice", .all, .topic, "ord", .prefixed),
        ] {
            #expect(!mayRead("orders", by: allowing, denying))
        }
        // Denying `Read` does not deny `Describe`.
        let rules = [allowing, ACL(.deny, "User:alice", .read, .topic, "orders")]
        #expect(authorizer(rules).allows(.describe, .topic, "orders", by: alice))
    }

    @Test func readImpliesDescribe() {
        for operation in ACLOperation.allCases {
            let rules = authorizer([ACL(.allow, "User:alice", operation, .topic, "t")])
            let sees = [.all, .read, .write, .delete, .alter, .describe].contains(operation)
            #expect(rules.allows(.describe, .topic, "t", by: alice) == sees, "\(operation)")
            let seesConfigs = [.all, .alterConfigs, .describeConfigs].contains(operation)
            #expect(
                rules.allows(.describeConfigs, .topic, "t", by: alice) == seesConfigs,
                "\(operation)")
        }
    }

    @Test(arguments: [
        ("10.1.2.3", true), ("10.1.2.4", false), ("10.1.0.0/16", true), ("10.1.2.2/31", true),
        ("10.1.2.4/30", false), ("0.0.0.0/0", true), ("10.1.2.3/32", true), ("::/0", false),
        ("client.example.com", false), ("10.1.2.3/33", false), ("10.1.2.3/", false),
    ])
    func matchesHostAddressesAndRanges(host: String, expected: Bool) {
        let rule = ACL(.allow, "User:alice", .read, .topic, "t", host: host)
        #expect(mayRead("t", by: rule) == expected)
    }

    @Test func comparesIPv6AddressesNumerically() {
        let rule = ACL(.allow, "User:*", .read, .topic, "t", host: "0:0:0:0:0:0:0:1")
        let local = Requester(.anonymous, host: "::1")
        #expect(authorizer([rule]).allows(.read, .topic, "t", by: local))
        let range = ACL(.allow, "User:*", .read, .topic, "t", host: "fd00:1::/32")
        let near = Requester(.anonymous, host: "fd00:1:2::3")
        #expect(authorizer([range]).allows(.read, .topic, "t", by: near))
        #expect(!authorizer([range]).allows(.read, .topic, "t", by: local))
    }

    @Test func superUsersNeedNoACL() {
        let rules = authorizer([ACL(.deny, "User:*", .all, .topic, "*")]) {
            $0.superUsers = [Principal(user: "alice")]
        }
        #expect(rules.allows(.delete, .topic, "t", by: alice))
        #expect(!rules.allows(.delete, .topic, "t", by: Requester(.anonymous, host: "10.1.2.3")))
    }

    @Test func canAllowResourcesWithoutACLs() {
        let rules = authorizer([ACL(.allow, "User:bob", .read, .topic, "t")]) {
            $0.allowsWithoutRules = true
        }
        #expect(rules.allows(.read, .topic, "other", by: alice))
        #expect(!rules.allows(.read, .topic, "t", by: alice))
    }

    /// `Write` on any topic permits idempotent writes.
    @Test func authorizesByResourceType() {
        func mayWrite(_ rules: ACL...) -> Bool {
            authorizer(rules).allowsAny(.write, .topic, by: alice)
        }
        let allowed = ACL(.allow, "User:alice", .write, .topic, "orders")
        let prefix = ACL(.allow, "User:alice", .write, .topic, "orders", .prefixed)
        #expect(!mayWrite())
        #expect(!mayWrite(ACL(.allow, "User:alice", .read, .topic, "orders")))
        #expect(mayWrite(allowed))
        #expect(mayWrite(prefix))
        #expect(mayWrite(ACL(.allow, "User:*", .all, .topic, "*")))
        #expect(!mayWrite(allowed, ACL(.deny, "User:alice", .write, .topic, "orders")))
        #expect(!mayWrite(allowed, ACL(.deny, "User:alice", .all, .topic, "*")))
        #expect(!mayWrite(prefix, ACL(.deny, "User:*", .write, .topic, "ord", .prefixed)))
        // The denied prefix is longer, so other names remain allowed.
        #expect(mayWrite(prefix, ACL(.deny, "User:*", .write, .topic, "orders-eu", .prefixed)))
        #expect(
            authorizer([]) { $0.allowsWithoutRules = true }.allowsAny(.write, .topic, by: alice))
    }

    @Test func filtersMatchACLs() {
        let literal = ACL(.allow, "User:alice", .read, .topic, "orders")
        let prefix = ACL(.deny, "User:bob", .all, .topic, "ord", .prefixed)
        let any = ACL(.allow, "User:*", .read, .topic, "*")
        func found(_ change: (inout ACLFilter) -> Void) -> [ACL] {
            var filter = ACLFilter()
            change(&filter)
            return [literal, prefix, any].filter(filter.matches)
        }
        #expect(found { _ in } == [literal, prefix, any])
        #expect(found { $0.name = "orders" } == [literal])
        #expect(
            found {
                $0.name = "orders"
                $0.pattern = .covering
            } == [literal, prefix, any])
        #expect(found { $0.pattern = .exactly(.prefixed) } == [prefix])
        #expect(found { $0.principal = "User:bob" } == [prefix])
        #expect(found { $0.operation = .read } == [literal, any])
        #expect(found { $0.permission = .deny } == [prefix])
        #expect(found { $0.resource = .group }.isEmpty)
        #expect(found { $0.host = "10.0.0.1" }.isEmpty)
    }
}
