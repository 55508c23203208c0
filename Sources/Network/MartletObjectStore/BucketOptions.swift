import Crypto
import KafkaText
import ObjectStoreCore

/// The location and credentials of a bucket, and the properties of new objects.
package struct BucketOptions: Sendable {
    /// Server-side encryption.
    package enum Encryption: Sendable {
        /// With a key that the store manages: `AES256`, or `aws:kms` with an optional key ID.
        case managed(algorithm: String, keyID: String?)
        /// With a 32-byte key of the customer (SSE-C), which every read also requires.
        case customerKey([UInt8])
    }

    package let name: String
    /// The region for which requests are signed.
    package let region: String
    package let endpoint: ServiceAddress
    /// Whether the bucket's name is in the URL's path instead of the host name.
    package var usesPathStyle = true
    package var credentials = CredentialProvider.defaultChain
    package var encryption: Encryption?
    /// The canned ACL of new objects.
    package var acl: String?
    /// The storage class of new objects; `nil` for the bucket's default.
    package var storageClass: String?
    /// Whether uploads have a `Content-MD5` header, which buckets with Object Lock require.
    package var sendsDigest = false

    package init(name: String, region: String, endpoint: ServiceAddress) {
        self.name = name
        self.region = region
        self.endpoint = endpoint
    }

    /// The headers of every request that reads or writes object data.
    var dataHeaders: [(String, String)] {
        guard case .customerKey(let key) = encryption else { return [] }
        let prefix = "x-amz-server-side-encryption-customer-"
        return [
            ("\(prefix)algorithm", "AES256"), ("\(prefix)key", Base64.encode(key)),
            ("\(prefix)key-md5", Self.digest(key)),
        ]
    }

    /// The headers of a request that creates an object.
    package var creationHeaders: [(String, String)] {
        var headers = dataHeaders
        if case .managed(let algorithm, let keyID) = encryption {
            headers.append(("x-amz-server-side-encryption", algorithm))
            if let keyID { headers.append(("x-amz-server-side-encryption-aws-kms-key-id", keyID)) }
        }
        if let acl { headers.append(("x-amz-acl", acl)) }
        if let storageClass { headers.append(("x-amz-storage-class", storageClass)) }
        return headers
    }

    /// Returns the MD5 digest in Base64.
    package static func digest(_ bytes: [UInt8]) -> String {
        Base64.encode(Array(Insecure.MD5.hash(data: bytes)))
    }
}
