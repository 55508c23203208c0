import BrokerCore
import KafkaText
import Testing

@testable import MartletServer

/// Tests deriving principals from client certificates.
@Suite struct PrincipalTests {
    private let rules =
        "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/L , "
        + "RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/U,"
        + #"RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*),O=a\/b$/$1-$2/, DEFAULT"#

    @Test(arguments: [
        ("CN=Duke,OU=ServiceUsers,O=Org,C=US", "duke"),
        ("CN=duke,OU=SME,O=mycp,L=Fulton,ST=MD,C=US", "DUKE@SME"),
        ("cn=x,O=a/b", "x-$2"), ("OU=JavaSoft,O=Sun", "OU=JavaSoft,O=Sun"),
    ])
    func firstMatchingRuleWins(subject: String, user: String) throws {
        #expect(try PrincipalRules(rules, key: "k").name(of: subject) == user)
    }

    @Test func unmatchedSubjectHasNoPrincipal() throws {
        let rules = try PrincipalRules("RULE:^CN=(.*)$/$1/", key: "k")
        #expect(rules.name(of: "CN=a") == "a")
        // A rule must match the whole subject.
        #expect(rules.name(of: "O=x,CN=a") == nil)
    }

    @Test func namesTheReasonWhyAPatternIsInvalid() {
        let reason = #expect(throws: DataError.self) { try JavaBacktrackingPattern("CN=(a") }
        let error = #expect(throws: NodeError.self) {
            try PrincipalRules("RULE:CN=(a/b/", key: "k")
        }
        #expect(
            error?.description
                == "k contains the invalid pattern 'CN=(a': \(reason?.description ?? "")")
    }

    @Test(arguments: [
        "DEFALT", "RULE:a", "RULE:a/b", "RULE:(/b/", "DEFAULT RULE:a/b/", "RULE:a/b/X",
    ])
    func rejectsInvalidRule(text: String) {
        #expect {
            _ = try PrincipalRules(text, key: "ssl.principal.mapping.rules")
        } throws: {
            "\($0)".hasPrefix("ssl.principal.mapping.rules contains the ")
        }
    }
}
