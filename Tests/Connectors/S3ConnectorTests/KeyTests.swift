import MartletConnect
import MartletObjectStore
import TestSupport
import Testing

@testable import S3Connector

/// No test here sends a request: they only compare settings.
@Suite struct S3KeyTests {
    private static let prefix = "s3.credentials.provider."

    private func settings(_ more: [String: String]) throws -> S3Settings {
        let needed = ["s3.bucket.name": "b", "flush.size": "3", "format.class": "JsonFormat"]
        return try S3Settings(config: needed.merging(more) { $1 })
    }

    private func provider(_ name: String, _ more: [String: String] = [:]) throws
        -> CredentialProvider
    {
        try settings(more.merging([Self.prefix + "class": name]) { $1 })
            .options(environment: [:]).credentials
    }

    @Test(arguments: ["s3-sink", "s3-source"])
    func everyKeyOfTheOriginalHasAClass(plugin: String) throws {
        let names = try Repository.text(
            "Tests/Connectors/S3ConnectorTests/Golden/\(plugin)-keys.txt"
        )
        .split(separator: "\n").map { String($0) }
        let keys = plugin == "s3-sink" ? S3Settings.keys : S3SourceSettings.keys
        #expect(names.count > 40 && names.filter { keys.key(for: $0) == nil } == [])
    }

    @Test func providerClassesSelectTheirSources() throws {
        #expect(try settings([:]).options(environment: [:]).credentials == .defaultChain)
        #expect(try provider("com.amazonaws.auth.InstanceProfileCredentialsProvider") == .instance)
        #expect(
            try provider(
                "a.AwsWebIdentityTokenCredentialsProvider", [Self.prefix + "irsa.role.arn": "r"])
                == .webIdentity(roleARN: "r", sessionName: nil, tokenFile: nil))
        let keys = ["aws.access.key.id": "a", "aws.secret.access.key": "b"]
        let caller = CredentialProvider.keys(AWSCredentials(accessKey: "a", secretKey: "b"))
        #expect(try provider("ProfileCredentialsProvider", keys) == caller)
        let role = [Self.prefix + "sts.role.arn": "r", Self.prefix + "external.id": "x"]
        #expect(
            try provider("AwsAssumeRoleCredentialsProvider", keys.merging(role) { $1 })
                == .assumedRole(Role(arn: "r", externalID: "x"), from: caller))
    }

    @Test(arguments: [
        (prefix + "sts.role.arn", [prefix + "class": "AwsAssumeRoleCredentialsProvider"]),
        (prefix + "class", [prefix + "class": "com.example.Vault"]),
        ("aws.access.key.id", ["aws.access.key.id": "a"]), ("s3.region", ["s3.region": "a.b/"]),
        ("s3.sse.customer.key", ["s3.sse.customer.key": "c2hvcnQ="]),
        ("s3.proxy.url", ["s3.proxy.url": "proxy:99999"]),
        ("behavior.on.null.values", ["behavior.on.null.values": "write"]),
        ("s3.compression.type", ["s3.compression.type": "gzip", "store.kafka.keys": "true"]),
        ("keys.format.class", ["store.kafka.keys": "true", "keys.format.class": "OrcFormat"]),
        ("s3.object.tagging.key.value.pairs", ["s3.object.tagging.key.value.pairs": "team"]),
    ])
    func validationNamesTheKey(key: String, config: [String: String]) throws {
        #expect(S3Sink.check(try settings(config)).map(\.key) == [key])
    }
}
