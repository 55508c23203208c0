import KafkaConfig
import MartletObjectStore
import RemoteLog

/// The `rsm.config.*` keys of Aiven's plug-in, so that a broker's file from Kafka names the same
/// store. No message contains the value of a key that may be a secret (KAFKA-18371).
struct AivenSettings {
    /// The plug-in's value of `remote.log.storage.manager.class.name`.
    static let className = "io.aiven.kafka.tieredstorage.RemoteStorageManager"
    private static let backendPackage = "io.aiven.kafka.tieredstorage.storage."

    private let config: BrokerConfig
    private let prefix: String
    /// The settings that change only the cost of uploads, and have no effect.
    private(set) var warnings: [String] = []

    /// - Throws: for a setting that changes the protection or format of the objects.
    init(_ config: BrokerConfig) throws(ConfigError) {
        self.config = config
        prefix = config.text(.remoteLogStorageManagerImplPrefix) ?? "rsm.config."
        if try flag("encryption.enabled") == true {
            throw unsupported(
                "encryption.enabled",
                "Martlet can neither read nor write the plug-in's encrypted segments. Keep such "
                    + "topics on Kafka, or use martlet.remote.s3.sse for a new store")
        }
        if let format = text("segment.format"), format.lowercased() != "kafka" {
            throw unsupported("segment.format", "Martlet supports only the format kafka")
        }
        if try flag("compression.enabled") == true {
            warnings.append(
                "\(prefix)compression.enabled has no effect on new segments, which are uploaded as "
                    + "they are; use compression.type instead")
        }
        if text("upload.rate.limit.bytes.per.second") != nil {
            warnings.append(
                "\(prefix)upload.rate.limit.bytes.per.second has no effect; use "
                    + "remote.log.manager.copy.max.bytes.per.second instead")
        }
    }

    /// The reason why `store` returns `nil`.
    var unsupportedBackend: String {
        "\(prefix)storage.backend.class is \(text("storage.backend.class") ?? "not set"), but "
            + "Martlet supports only the S3 and file system backends"
    }

    /// Returns the store, or `nil` if Martlet does not support the backend.
    func store(
        workingDirectory: String, environment: [String: String]
    ) throws(ConfigError) -> StoreOptions? {
        let keyPrefix = text("key.prefix") ?? ""
        let backend: StoreOptions.Backend
        switch text("storage.backend.class") {
        case Self.backendPackage + "s3.S3Storage": backend = .s3(try s3(environment))
        case Self.backendPackage + "filesystem.FileSystemStorage":
            guard (try? ObjectPaths.names(of: keyPrefix + "key")) != nil else {
                throw unsupported("key.prefix", "it must be a relative path without . or ..")
            }
            let root = try required("storage.root")
            backend = .directory(StoreOptions.absolute(root, in: workingDirectory))
        default: return nil
        }
        var options = StoreOptions(backend, prefix: keyPrefix)
        options.hasRawPrefix = true
        options.hidesPrefix = try flag("key.prefix.mask") == true
        return options
    }

    // MARK: S3

    private func s3(_ environment: [String: String]) throws(ConfigError) -> S3Options {
        if text("storage.proxy.host") != nil {
            throw unsupported(
                "storage.proxy.host",
                "use an HTTP proxy, with -Dhttps.proxyHost and -Dhttps.proxyPort in KAFKA_OPTS")
        }
        if text("storage.aws.credentials.file") != nil {
            throw unsupported(
                "storage.aws.credentials.file",
                "name a profile file in AWS_SHARED_CREDENTIALS_FILE, which is also reloaded")
        }
        let keys = s3Keys
        var options = try S3Options(
            bucket: try required("storage.s3.bucket.name"), keys: keys, config,
            environment: environment)
        let token = text("storage.aws.session.token")
        let credentials = try S3Options.credentials(keys, config, sessionToken: token)
        options.bucket.credentials =
            if let credentials { .keys(credentials) } else { try provider() }
        options.bucket.storageClass = text("storage.s3.storage.class")
        if try flag("storage.aws.certificate.check.enabled") == false {
            options.connections.disableCertificateVerification()
        }
        if try flag("storage.s3.legacy.md5.plugin.enabled") == true,
            config.setting(.martletRemoteS3Checksum) == nil
        {
            options.checksum = .md5
        }
        return options
    }

    /// The plug-in's keys, except those for which the config also sets Martlet's key.
    private var s3Keys: S3Options.Keys {
        var keys = S3Options.Keys(bucket: prefix + "storage.s3.bucket.name")
        func replace(_ key: inout String, with name: String) {
            if config.setting(key) == nil { key = "\(prefix)storage.\(name)" }
        }
        replace(&keys.endpoint, with: "s3.endpoint.url")
        replace(&keys.region, with: "s3.region")
        replace(&keys.pathStyle, with: "s3.path.style.access.enabled")
        replace(&keys.accessKey, with: "aws.access.key.id")
        replace(&keys.secretKey, with: "aws.secret.access.key")
        return keys
    }

    private func provider() throws(ConfigError) -> CredentialProvider {
        let key = "storage.aws.credentials.provider.class"
        guard let provider = CredentialProvider(sdkClass: text(key)) else {
            throw unsupported(
                key,
                "expected a provider of the AWS SDK for the default chain, the environment, "
                    + "profiles, web identity, containers or instances")
        }
        return provider
    }

    // MARK: Values

    private func text(_ name: String) -> String? { config.setting(prefix + name) }

    private func flag(_ name: String) throws(ConfigError) -> Bool? {
        try config.switchSetting(prefix + name)
    }

    private func required(_ name: String) throws(ConfigError) -> String {
        guard let value = text(name) else { throw .missing(name: prefix + name) }
        return value
    }

    private func unsupported(_ name: String, _ reason: String) -> ConfigError {
        .notAllowed(
            name: prefix + name, reason: "The value of \(prefix)\(name) is not supported: \(reason)"
        )
    }
}
