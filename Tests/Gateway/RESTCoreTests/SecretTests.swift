import Testing

@testable import RESTCore

@Suite struct SecretTests {
    @Test(arguments: [
        ("https://app:s3@host/a", "https://app:[hidden]@host/a"),
        ("amqp://app:s/3?@x@host", "amqp://app:[hidden]@host"),
        ("redis://:s3@host", "redis://:[hidden]@host"),

        ("jdbc:x://db?user=a&Password=s3&b=1", "jdbc:x://db?user=a&Password=[hidden]&b=1"),
        ("jdbc:x://db:1;pwd=s@3;a=b", "jdbc:x://db:1;pwd=[hidden];a=b"),
        ("see http://a:1@b and http://c:2@d", "see http://a:[hidden]@b and http://c:[hidden]@d"),
    ])
    func hidesPasswordsInURLs(text: String, shown: String) {
        #expect(URLPasswords.hidden(in: text) == shown)
    }

    @Test(arguments: ["", "a://", "SSL://a:1,B://b:2", "http://host/@me?keys", "me@host key=1"])
    func keepsOtherText(text: String) { #expect(URLPasswords.hidden(in: text) == text) }

    private func hidden(_ key: String?, _ value: String?) -> String? {
        ConnectSecrets.hiddenValue(
            key: key.map { Array($0.utf8) }, value: value.map { Array($0.utf8) }
        ).map { String(decoding: $0, as: UTF8.self) }
    }

    @Test func hidesTheRecordsOfConnect() {
        let config = #"{"properties":{"topics":"t","url":"s3"}}"#
        let shown = #"{"properties":{"topics":"t","url":"[hidden]"}}"#
        #expect(hidden("connector-a", config) == shown && hidden("task-a-0", config) == shown)
        #expect(hidden("connector-a", #"{"schema":{},"payload":\#(config)}"#) == shown)
        #expect(hidden("connector-a", String(config.dropLast())) == #""[hidden]""#)
        #expect(hidden("session-key", #"{"key":"s3"}"#) == #"{"key":"[hidden]"}"#)
        #expect(hidden("status-task-a-0", #"{"trace":"s3"}"#) == #"{"trace":"[hidden]"}"#)
    }

    @Test func keepsOtherRecords() {
        #expect(hidden(nil, #"{"properties":{"a":"b"}}"#) == nil)
        #expect(hidden("order-1", #"{"properties":{"a":"b"}}"#) == nil)
        #expect(hidden("task-1", #"{"properties":{"a":"b"},"type":"Feature"}"#) == nil)
        #expect(hidden("task-1", "text") == nil && hidden("connector-a", nil) == nil)
        #expect(hidden("status-task-a-0", #"{"state":"RUNNING","trace":null}"#) == nil)
    }
}
