import KafkaConfig
import KafkaText
import MartletHTTPClient
import MartletObjectStore
import RemoteLog

/// How a store reaches its bucket.
struct S3Options: Sendable {
    /// The values of `martlet.remote.s3.checksum`.
    enum Checksum: String, Sendable {
        case crc32c, md5, none
    }

    /// The config keys that a remedy names.
    struct Keys: Sendable {
        var bucket: String
        var endpoint = ConfigKey.martletRemoteS3Endpoint.name
        var region = ConfigKey.martletRemoteS3Region.name
        var pathStyle = ConfigKey.martletRemoteS3PathStyleAccess.name
        var accessKey = ConfigKey.martletRemoteS3AccessKeyID.name
        var secretKey = ConfigKey.martletRemoteS3SecretAccessKey.name

        /// Returns the keys for the bucket that `key` names. A source store prefers its own.
        static func forLocation(_ key: String, _ config: BrokerConfig) -> Keys {
            var keys = Keys(bucket: key)
            guard key == ConfigKey.martletRemoteSource.name else { return keys }
            let endpoint = ConfigKey.martletRemoteSourceS3Endpoint.name
            let region = ConfigKey.martletRemoteSourceS3Region.name
            let accessKey = ConfigKey.martletRemoteSourceS3AccessKeyID.name
            let secretKey = ConfigKey.martletRemoteSourceS3SecretAccessKey.name
            if config.setting(endpoint) != nil { keys.endpoint = endpoint }
            if config.setting(region) != nil { keys.region = region }
            if config.setting(accessKey) != nil || config.setting(secretKey) != nil {
                keys.accessKey = accessKey
                keys.secretKey = secretKey
            }
            return keys
        }
    }

    var bucket: BucketOptions
    var connections: ConnectionOptions
    var checksum: Checksum
    let keys: Keys
    /// The variables that configure the sources of credentials.
    let environment: [String: String]

    /// Reads the settings that `keys` names, and the other `martlet.remote.s3.*` keys.
    init(
        bucket name: String, keys: Keys, _ config: BrokerConfig, environment: [String: String]
    ) throws(ConfigError) {
        self.keys = keys
        self.environment = environment
        connections = try ConnectionOptions(config, environment: environment)
        guard !name.isEmpty, PercentEncoding.encode(name) == name, name != ".", name != ".." else {
            throw .invalidValue(
                name: keys.bucket, value: name,
                reason: "expected a bucket name of letters, digits, dots and hyphens")
        }
        guard !name.hasSuffix("--x-s3") else {
            throw .invalidValue(
                name: keys.bucket, value: name,
                reason: "a directory bucket does not list keys in order; use a general purpose one")
        }
        let variables = ["AWS_REGION", "AWS_DEFAULT_REGION"].compactMap { environment[$0] }
        let region = config.setting(keys.region) ?? variables.first { !$0.isEmpty } ?? "us-east-1"
        let amazon = ServiceEndpoint(service: "s3", region: region, environment: [:]).url
        let url =
            config.setting(keys.endpoint)
            ?? ServiceEndpoint(service: "s3", region: region, environment: environment).url
        // Other stores have regions such as `RegionOne`, which never become part of a host name.
        guard
            url == amazon
                ? ServiceEndpoint.isValidRegion(region) : PercentEncoding.encode(region) == region
        else {
            throw .invalidValue(
                name: keys.region, value: region, reason: "expected a region such as eu-west-1")
        }
        guard !url.contains("@"), let address = ServiceAddress(url),
            let host = HTTPEndpoint(url)?.host
        else {
            throw .invalidValue(
                name: keys.endpoint, value: url.contains("@") ? "[hidden]" : url,
                reason: "expected a URL such as https://host:port, without credentials")
        }
        // Of S3's checksum headers, Google Cloud Storage documents only Content-MD5.
        let usual: Checksum = host.lowercased().hasSuffix(".googleapis.com") ? .md5 : .crc32c
        let chosen = config.setting(.martletRemoteS3Checksum)
        checksum = chosen.flatMap { Checksum(rawValue: $0) } ?? usual
        bucket = BucketOptions(name: name, region: region, endpoint: address)
        // Amazon's wildcard certificate matches only names that are one label of a host name.
        let isLabel = name.allSatisfy { $0.isLowercase || $0.isNumber || $0 == "-" }
        bucket.usesPathStyle =
            try config.switchSetting(keys.pathStyle) ?? (url != amazon || !isLabel)
        bucket.encryption = try Self.encryption(config)
        if let credentials = try Self.credentials(keys, config) {
            bucket.credentials = .keys(credentials)
        }
    }

    /// Returns the access keys in the config, or `nil` if it has none.
    static func credentials(
        _ keys: Keys, _ config: BrokerConfig, sessionToken: String? = nil
    ) throws(ConfigError) -> AWSCredentials? {
        switch (config.setting(keys.accessKey), config.setting(keys.secretKey)) {
        case (nil, nil): return nil
        case (let key?, let secret?):
            return AWSCredentials(accessKey: key, secretKey: secret, sessionToken: sessionToken)
        default: throw .conflict("\(keys.accessKey) and \(keys.secretKey) must be set together")
        }
    }

    private static func encryption(
        _ config: BrokerConfig
    ) throws(ConfigError) -> BucketOptions.Encryption? {
        let algorithm = config.text(.martletRemoteS3Sse) ?? "none"
        let key = config.setting(.martletRemoteS3SseKmsKeyID)
        guard key == nil || algorithm == "aws:kms" else {
            throw .conflict(
                "martlet.remote.s3.sse.kms.key.id requires martlet.remote.s3.sse=aws:kms")
        }
        return algorithm == "none" ? nil : .managed(algorithm: algorithm, keyID: key)
    }

    // MARK: Errors

    /// Returns the error for a response. `action` describes the request.
    func failure(_ action: String, _ response: HTTPReply, isUpload: Bool = false) -> StoreError {
        let error = ObjectStoreError(action, response)
        func rejected(_ remedy: String) -> StoreError {
            StoreError(.rejected, "\(error); \(remedy)")
        }
        switch XMLContent(response.body).errorCode {
        case "BadDigest", "XAmzContentChecksumMismatch", "XAmzContentSHA256Mismatch",
            "IncompleteBody":
            return StoreError(.unavailable, error.description)
        case "AccessDenied":
            return rejected(
                "the credentials need s3:ListBucket and s3:GetObject, and for the cluster's own "
                    + "store also s3:PutObject and s3:DeleteObject")
        case "RequestTimeTooSkewed": return rejected("synchronize this machine's clock")
        case "InvalidObjectState":
            return rejected("restore the archived object, and remove the bucket's lifecycle rule")
        case "NotImplemented", "InvalidArgument", "InvalidRequest", "ExcessHeaderValues":
            let headers = "martlet.remote.s3.checksum and martlet.remote.s3.sse"
            return rejected("check \(isUpload ? headers : keys.endpoint)")
        case nil where response.status == 408: return StoreError(.unavailable, error.description)
        case nil where error.kind == .rejected: return rejected("check \(keys.endpoint)")
        default: return failure(error)
        }
    }

    /// Classifies an error of the client, and adds the remedy.
    func failure(_ error: ObjectStoreError) -> StoreError {
        let remedy: String
        switch error.kind {
        case .transient: return StoreError(.unavailable, error.description)
        case .rejected: return StoreError(.rejected, error.description)
        case .expiredCredentials:
            guard case .keys = bucket.credentials else {
                return StoreError(.unavailable, error.description)
            }
            remedy = "renew \(keys.accessKey) and \(keys.secretKey)"
        case .noCredentials:
            remedy = "set \(keys.accessKey) and \(keys.secretKey), or give the node an IAM role"
        case .invalidCredentials:
            remedy = "check \(keys.accessKey) and \(keys.secretKey), or the node's AWS credentials"
        case .missingBucket: remedy = "create the bucket \(bucket.name), or correct \(keys.bucket)"
        case .wrongRegion:
            remedy = "set \(keys.region) to the bucket's region, and check \(keys.endpoint)"
        }
        return StoreError(.rejected, "\(error); \(remedy)")
    }
}
