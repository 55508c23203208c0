import KafkaText
import Testing

@testable import RESTCore

/// Tests the passwords in URLs that omit their scheme.
@Suite struct BareURLHidingTests {
    @Test func onlyTheValueOfAURLKeyIsHidden() {
        #expect(URLPasswords.hidden(in: "u:s3@host", of: "registry.url") == "[hidden]")
        #expect(URLPasswords.hidden(in: "x://u:s3@host", of: "url") == "x://u:[hidden]@host")
        #expect(URLPasswords.hidden(in: "host:1", of: "url") == "host:1")
        #expect(URLPasswords.hidden(in: "User:me@REALM", of: "super.users") == "User:me@REALM")
    }

    @Test func aDocumentNamesTheKeyInAMemberOrInARow() {
        func document(_ url: JSONValue) -> JSONValue {
            [
                "config": ["connection.url": url, "principal": "User:me@REALM"],
                "row": ["name": "a.url", "value": url, "inherited": url],
            ]
        }
        #expect(URLPasswords.hidden(in: document("u:s3@host")) == document("[hidden]"))
    }
}
