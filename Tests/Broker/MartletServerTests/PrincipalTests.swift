import SwiftASN1
import Testing
import X509

@testable import MartletServer

/// Tests deriving principals from client certificates.
@Suite struct PrincipalTests {
    /// Subjects as they are encoded, and as Java's `X500Principal.getName()` writes them.
    @Test(arguments: [
        (
            "303e310b3009060355040613025345310e300c060355040a13054269726473310f300d060355040b130650"
                + "656f706c65310e300c06035504031305616c696365", "CN=alice,OU=People,O=Birds,C=SE"
        ),
        (
            "30283110300e060355040a1307412b42203d2043311430120603550403130b536d6974682c204a6f686e",
            #"CN=Smith\, John,O=A\+B \= C"#
        ),
        (
            "3027310a3008060355040a1301783119301706035504031310206c65616420616e6420747261696c20",
            #"CN=\ lead and trail\ ,O=x"#
        ),
        (
            "3022310c300a060355040a0c03613b623112301006035504030c092368617368236d6964",
            ##"CN=\#hash\#mid,O=a\;b"##
        ),
        (
            "3022310a300806035504031301783114301206092a864886f70d01090116056140622e63",
            "1.2.840.113549.1.9.1=#16056140622e63,CN=x"
        ),
        (
            "304231133011060a0992268993f22c6401191603636f6d31173015060a0992268993f22c64011916076578"
                + "616d706c6531123010060a0992268993f22c64010113027531", "UID=u1,DC=example,DC=com"
        ),
        (
            "301f310c300a060355040a0c033c783e310f300d06035504030c06c3a52271225c",
            #"CN=å\"q\"\\,O=\<x\>"#
        ),
        (
            "3022310a3008060355040a1301633114300806035504031301613008060355040b130162",
            "CN=a+OU=b,O=c"
        ),
        ("3018310a3008060355040313017a310a30080603550405130135", "2.5.4.5=#130135,CN=z"),
    ])
    func formatsSubjectsAsJavaDoes(encoded: String, name: String) throws {
        let digits = Array(encoded)
        let bytes = stride(from: 0, to: digits.count, by: 2).compactMap {
            UInt8(String(digits[$0...($0 + 1)]), radix: 16)
        }
        let subject = try DistinguishedName(derEncoded: DER.parse(bytes))
        #expect(try CertificateSubject.name(of: subject) == name)
    }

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
