import Foundation
import KafkaConfig
import MartletObjectStore
import Testing

@testable import StoreBackends

/// Reads settings only. No store is opened, so no endpoint is contacted.
@Suite struct StoreSettingsTests {
    private static let key = "martlet.remote.storage"
    private static let enabled = ["remote.log.storage.system.enable": "true"]
    private static let backends = "io.aiven.kafka.tieredstorage.storage."

    private func settings(
        _ values: [String: String], environment: [String: String] = [:]
    ) throws -> StoreSettings {
        try StoreSettings(config(values), workingDirectory: "/srv/node", environment: environment)
    }

    private func failure(_ values: [String: String]) -> String {
        #expect(throws: ConfigError.self) { try settings(values) }?.description ?? ""
    }

    private func bucket(_ settings: StoreSettings) throws -> S3Options {
        guard case .s3(let options) = settings.own?.backend else {
            throw ConfigError.missing(name: "bucket")
        }
        return options
    }

    private func aiven(_ values: [String: String]) -> [String: String] {
        var all = Self.enabled
        all["remote.log.storage.manager.class.name"] = AivenSettings.className
        let defaults = [
            "storage.backend.class": Self.backends + "s3.S3Storage", "storage.s3.bucket.name": "b",
            "storage.aws.access.key.id": "id", "storage.aws.secret.access.key": "hunter2",
        ]
        for (key, value) in defaults.merging(values, uniquingKeysWith: { $1 }) {
            all["rsm.config." + key] = value
        }
        return all
    }

    @Test func aSourceMayUseAnotherService() throws {
        var values = [
            Self.key: "s3://own", "martlet.remote.source": "s3://other",
            "martlet.remote.s3.region": "eu-west-1", "martlet.remote.source.s3.region": "auto",
            "martlet.remote.source.s3.endpoint": "http://127.0.0.1:9",
            "martlet.remote.source.s3.access.key.id": "id",
        ]
        #expect(failure(values).contains("martlet.remote.source.s3.secret.access.key"))
        values["martlet.remote.source.s3.secret.access.key"] = "hunter2"
        let found = try settings(values)
        guard case .s3(let source) = found.source?.backend else {
            throw ConfigError.missing(name: "source")
        }
        #expect(source.bucket.region == "auto" && source.bucket.usesPathStyle)
        let own = try bucket(found).bucket
        #expect(own.region == "eu-west-1" && !own.usesPathStyle)
    }

    @Test func aDefaultNodeHasNoStore() throws {
        let found = try settings([:])
        #expect(found.own == nil && found.source == nil && found.warnings.isEmpty)
    }

    @Test(arguments: [
        ("s3://b", "s3://b", ""), ("S3://b//x/y/", "s3://b/x/y", "x/y/"), ("/mnt/t/", "/mnt/t", ""),
        ("./t", "/srv/node/t", ""), ("file:///mnt/t", "/mnt/t", ""), ("file:/mnt/t", "/mnt/t", ""),
    ])
    func parsesLocations(text: String, location: String, prefix: String) throws {
        let found = try settings([Self.key: text, "martlet.remote.source": text])
        #expect(found.own?.location == location && found.own?.prefix == prefix)
        #expect(found.own?.isReadOnly == false && found.source?.isReadOnly == true)
    }

    @Test(arguments: [
        "s3://", "s3:/b", "gs://b", "https://host/b", "s3://id:hunter2@b/x", "s3://b/../c", "~/t",
        "s3://host:9000/b", "s3://b?region=x", "s3://a b", "s3://b--usw2-az1--x-s3",
    ])
    func rejectsLocations(text: String) {
        let message = failure([Self.key: text])
        #expect(message.contains(Self.key) && !message.contains("hunter2"))
    }

    @Test(arguments: [
        ("martlet.remote.s3.endpoint", "minio:9000"),
        ("martlet.remote.s3.endpoint", "http://id:hunter2@minio"),
        ("martlet.remote.s3.region", "a.example/"),
        ("martlet.remote.s3.secret.access.key", "hunter2"),
        ("martlet.remote.s3.sse.kms.key.id", "k"),
        ("martlet.remote.s3.ca.location", "/missing.pem"),
        ("remote.log.storage.system.enable", "false"),
    ])
    func rejectsSettingsByName(key: String, value: String) {
        let message = failure([Self.key: "s3://b", key: value])
        #expect(message.contains(key) && !message.contains("hunter2"))
    }

    @Test func derivesRegionAndAddressingStyle() throws {
        let amazon = try bucket(
            settings([Self.key: "s3://b"], environment: ["AWS_REGION": "eu-west-1"]))
        #expect(amazon.bucket.region == "eu-west-1" && !amazon.bucket.usesPathStyle)
        #expect(amazon.bucket.credentials == .defaultChain)
        for name in ["b.c", "b_c", "Old"] {
            #expect(try bucket(settings([Self.key: "s3://\(name)"])).bucket.usesPathStyle)
        }
        var values = [Self.key: "s3://b", "martlet.remote.s3.endpoint": "http://minio:9000"]
        #expect(try bucket(settings(values)).bucket.usesPathStyle)
        values["martlet.remote.s3.path.style.access"] = "false"
        #expect(try !bucket(settings(values)).bucket.usesPathStyle)
    }

    @Test func theDefaultChecksumSuitsTheService() throws {
        var values = [Self.key: "s3://b"]
        #expect(try bucket(settings(values)).checksum == .crc32c)
        values["martlet.remote.s3.endpoint"] = "https://storage.googleapis.com"
        #expect(try bucket(settings(values)).checksum == .md5)
        values["martlet.remote.s3.checksum"] = "none"
        #expect(try bucket(settings(values)).checksum == S3Options.Checksum.none)
    }

    // MARK: Directories

    @Test func rejectsAStoreThatOverlapsAnotherDirectory() throws {
        let root = try Scratch()
        try FileManager.default.createSymbolicLink(
            atPath: root.path + "/link", withDestinationPath: root.path)
        let logs = ["log.dirs": "/other,\(root.path)/data"]
        for path in ["/data", "/data/tiers", "/link/data/tiers", "/x/../data/tiers", ""] {
            let values = logs.merging([Self.key: root.path + path]) { $1 }
            #expect(failure(values).contains("log.dirs"), "\(path)")
        }
        #expect(try settings(logs.merging([Self.key: root.path + "/data2"]) { $1 }).own != nil)
        let cache = "martlet.remote.cache.dir"
        #expect(failure([Self.key: "/mnt/t", cache: "/mnt"]).contains(cache))
        withExtendedLifetime(root) {}
    }

    @Test func onlyASingleNodeHasADefaultStore() throws {
        let root = try Scratch()
        var values = Self.enabled.merging(["log.dirs": root.path + "/data/"]) { $1 }
        #expect(try settings(values).own?.location.hasSuffix("/data-remote") == true)
        #expect(try FileManager.default.contentsOfDirectory(atPath: root.path) == [])
        values["controller.quorum.bootstrap.servers"] = "other:9093"
        let found = try settings(values)
        #expect(found.own == nil && found.warnings.count == 1)
    }

    @Test func theDefaultStoreIsNotBesideAMountPoint() throws {
        let found = try settings(Self.enabled.merging(["log.dirs": "/proc"]) { $1 })
        #expect(found.own == nil && found.warnings.first?.contains("outside the volume") == true)
    }

    // MARK: Plug-ins

    @Test func anUnknownPlugInOrBackendMeansNoStore() throws {
        let unknown = Self.enabled.merging(["remote.log.storage.manager.class.name": "a.B"]) { $1 }
        let azure = aiven(["storage.backend.class": Self.backends + "azure.AzureBlobStorage"])
        for (values, name) in [(unknown, "a.B"), (azure, "AzureBlobStorage")] {
            let found = try settings(values)
            #expect(found.own == nil && found.warnings.map { $0.contains(name) } == [true])
        }
    }

    @Test func readsAivensS3Keys() throws {
        let found = try settings(
            aiven([
                "key.prefix": "kafka-", "storage.s3.region": "eu-north-1",
                "storage.s3.endpoint.url": "http://minio", "storage.aws.session.token": "t",
                "storage.s3.storage.class": "STANDARD_IA", "compression.enabled": "true",
                "storage.s3.legacy.md5.plugin.enabled": "TRUE", "chunk.size": "4194304",
            ]))
        let options = try bucket(found)
        #expect(found.own?.prefix == "kafka-" && found.own?.location == "s3://b/kafka-")
        #expect(options.bucket.region == "eu-north-1" && options.checksum == .md5)
        #expect(options.bucket.storageClass == "STANDARD_IA")
        let keys = AWSCredentials(accessKey: "id", secretKey: "hunter2", sessionToken: "t")
        #expect(options.bucket.credentials == .keys(keys))
        #expect(found.warnings.map { $0.contains("compression.enabled") } == [true])
    }

    @Test func readsAivensFileSystemKeys() throws {
        var values = [
            "storage.backend.class": Self.backends + "filesystem.FileSystemStorage",
            "storage.root": "/mnt/t", "key.prefix": "a/",
        ]
        #expect(try settings(aiven(values)).own?.location == "/mnt/t/a/")
        values["key.prefix.mask"] = "true"
        #expect(try settings(aiven(values)).own?.location == "/mnt/t/<prefix>")
        values["key.prefix"] = "../"
        #expect(failure(aiven(values)).contains("rsm.config.key.prefix"))
    }

    /// KAFKA-18371: no message contains a secret.
    @Test(arguments: [
        ("encryption.enabled", "true"), ("encryption.enabled", "yes"),
        ("segment.format", "iceberg"),
        ("storage.proxy.host", "socks"), ("storage.aws.credentials.file", "/hunter2"),
        ("storage.aws.access.key.id", ""), ("storage.s3.bucket.name", ""),
    ])
    func rejectsAivensKeysByName(key: String, value: String) {
        let message = failure(aiven([key: value]))
        #expect(message.contains("rsm.config." + key) && !message.contains("hunter2"))
    }
}
