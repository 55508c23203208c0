import BrokerCore
import KafkaText
import Testing

@testable import MartletServer

/// Tests mapping Kerberos principal names to users, by the rules in Kafka's documentation.
@Suite struct KerberosNamesTests {
    private static let cases: [([String], String, String?)] = [
        (["DEFAULT"], "alice@BIRDS", "alice"), (["DEFAULT"], "kafka/host@BIRDS", "kafka"),
        (["DEFAULT"], "alice@FISH", nil),
        (["RULE:[1:$1@$0](.*@FISH)s/@.*//", "DEFAULT"], "alice@FISH", "alice"),
        (["RULE:[1:$1@$0](.*@FISH)s/@.*//", "DEFAULT"], "bob@BIRDS", "bob"),
        (["RULE:[2:$1]s/^(ka)(fka)$/$2$1/"], "kafka/host@BIRDS", "fkaka"),
        (["RULE:[2:$1]"], "alice@BIRDS", nil), (["RULE:[1:$1]/U"], "alice@BIRDS", "ALICE"),
        (["RULE:[1:$1]s/a/o/"], "ana@BIRDS", "ona"), (["RULE:[1:$1]s/a/o/g"], "ana@BIRDS", "ono"),
        // A result that is not a simple name is rejected.
        (["RULE:[2:$1/$2]"], "kafka/host@BIRDS", nil), (["DEFAULT"], "a/b/c@BIRDS", nil),
    ]

    @Test(arguments: cases)
    func mapsPrincipalsToUsers(rules: [String], name: String, user: String?) throws {
        #expect(try KerberosNames(rules, realm: "BIRDS").user(of: name) == user)
    }

    @Test(arguments: ["RULE:[1:$1](a{2,1})", "RULE:[1:$1]s/a{2,1}/x/"])
    func explainsInvalidPattern(text: String) throws {
        let reason = try #require(throws: DataError.self) { try JavaBacktrackingPattern("a{2,1}") }
        let error = #expect(throws: NodeError.self) { try KerberosNames([text], realm: "BIRDS") }
        #expect(error?.description.hasSuffix(reason.description) == true)
    }

    @Test(arguments: ["default", "RULE:", "RULE:[x:$1]", "RULE:[1:$1](()", "RULE:[1:$1]s/(/x/"])
    func rejectsInvalidRule(text: String) {
        #expect {
            _ = try KerberosNames([text], realm: "BIRDS")
        } throws: {
            "\($0)".contains("'\(text)'")
        }
    }
}
