import KafkaText
import Crypto
import Foundation
import MartletConnect

/// A client for one S3 bucket.
struct S3Client {
    private let calls: HTTPCalls
    private let settings: any BucketSettings
    private let address: S3Address
    /// The headers for encryption with a customer key (SSE-C), sent with every read and write of
    /// object data.
    private let encryption: [(name: String, value: String)]

    init(_ settings: any BucketSettings) throws {
        self.settings = settings
        address = try S3Address(settings)
        encryption = try Self.customerKey(settings)
        // Look up the credentials now, so that missing ones fail the task at startup.
        _ = try Credentials.find(settings, environment: ProcessInfo.processInfo.environment)
        var options = HTTPOptions()
        options.proxy = try settings.httpProxy
        calls = try HTTPCalls(options)
    }

    func close() async { await calls.close() }

    /// Verifies that the bucket exists.
    func check() async throws {
        let response = try await send("HEAD", "")
        // Accept a 403, because a user with write access may lack permission for HeadBucket. A
        // redirect means that the bucket is in another region.
        if response.status < 300 || response.status == 403 { return }
        let region = response.header("x-amz-bucket-region").map { "; its s3.region is \($0)" } ?? ""
        let reason =
            "the request for bucket \(settings.bucket) failed with status "
            + "\(response.status)\(region)"
        guard response.status < 500 else { throw RetriableError(reason) }
        throw RunFailure("\(reason); check s3.bucket.name, s3.region and store.url")
    }

    /// Writes an object in one request.
    func put(_ key: String, _ body: [UInt8]) async throws {
        let response = try await send("PUT", key, headers: objectHeaders, body: body)
        guard response.status == 200 else { throw S3Response.failure(response, "PUT \(key)") }
    }

    /// Starts a multipart upload and returns its id.
    func begin(_ key: String) async throws -> String {
        let response = try await send("POST", key, [("uploads", "")], headers: objectHeaders)
        guard response.status == 200, let id = S3Response(response.body).element("UploadId") else {
            throw S3Response.failure(response, "cannot upload \(key)")
        }
        return id
    }

    /// Uploads a part (numbered from 1) and returns its ETag, which `complete` needs.
    func put(_ key: String, part: Int, of upload: String, _ body: [UInt8]) async throws -> String {
        let query = [("partNumber", String(part)), ("uploadId", upload)]
        let response = try await send("PUT", key, query, headers: encryption, body: body)
        guard response.status == 200, let tag = response.header("etag") else {
            throw S3Response.failure(response, "cannot upload part \(part) of \(key)")
        }
        return tag
    }

    /// Completes a multipart upload.
    func complete(_ key: String, _ upload: String, parts: [String]) async throws {
        let list = parts.enumerated().map { index, tag in
            "<Part><PartNumber>\(index + 1)</PartNumber><ETag>\(tag)</ETag></Part>"
        }
        let body = "<CompleteMultipartUpload>\(list.joined())</CompleteMultipartUpload>"
        let response = try await send("POST", key, [("uploadId", upload)], body: Array(body.utf8))
        let code = S3Response(response.body).errorCode
        if response.status == 200, code == nil { return }
        if code == "NoSuchUpload" {
            // Check whether the object exists with this number of parts: an earlier request may
            // have completed the upload and lost its response.
            let found = try await send("HEAD", key)
            if found.status == 200, found.header("etag")?.contains("-\(parts.count)\"") == true {
                return
            }
        }
        throw S3Response.failure(response, "cannot complete the multipart upload of \(key)")
    }

    /// Aborts a multipart upload, whose parts would otherwise be billed indefinitely.
    func abort(_ key: String, _ upload: String) async throws {
        let response = try await send("DELETE", key, [("uploadId", upload)])
        guard response.status < 300 || response.status == 404 else {
            throw S3Response.failure(response, "cannot abort the multipart upload of \(key)")
        }
    }

    // MARK: Reading

    /// Returns one page of the objects with a key prefix, in key order, and the continuation token
    /// for the next page.
    func list(
        _ prefix: String, after token: String?
    ) async throws -> (objects: [StoredObject], next: String?) {
        var query = [("list-type", "2"), ("prefix", prefix)]
        if let token { query.append(("continuation-token", token)) }
        let response = try await send("GET", "", query)
        guard response.status == 200 else {
            throw S3Response.failure(response, "cannot list the objects under \(prefix)")
        }
        let found = S3Response(response.body)
        let objects = found.elements("Contents").compactMap { StoredObject($0) }
        return (objects, found.element("NextContinuationToken"))
    }

    /// Reads a byte range of an object. Fails if the object has changed since it was listed.
    func read(_ object: StoredObject, _ range: Range<Int>) async throws -> [UInt8] {
        let bytes = "bytes=\(range.lowerBound)-\(range.upperBound - 1)"
        let headers =
            encryption.map { ($0.name, $0.value) }
            + [("if-match", object.tag), ("range", bytes)]
        let response = try await send("GET", object.key, headers: headers)
        switch response.status {
        case 200, 206: return response.body
        case 404, 412:
            throw RetriableError(
                "the object \(object.key) was deleted or modified while it was being read")
        default: throw S3Response.failure(response, "GET \(object.key)")
        }
    }

    // MARK: Requests

    private func send(
        _ method: String, _ key: String, _ query: [(String, String)] = [],
        headers: [(String, String)] = [], body: [UInt8] = []
    ) async throws -> HTTPCalls.Reply {
        var request = S3Request(method: method, host: address.host, path: address.path(key))
        request.query = query.map { (name: $0, value: $1) }
        request.headers = headers.map { (name: $0, value: $1) }
        request.body = body
        // Look up the credentials for each request, because temporary ones are rotated in place.
        let credentials = try Credentials.find(
            settings, environment: ProcessInfo.processInfo.environment)
        let signature = Signature(credentials: credentials, region: settings.region)
        let now = Int64(Date().timeIntervalSince1970 * 1000)
        return try await calls.send(
            method, "\(address.scheme)://\(address.host)\(request.target)",
            headers: signature.headers(request, now: now), body: body)
    }

    private var objectHeaders: [(String, String)] {
        var headers = encryption.map { ($0.name, $0.value) }
        if let name = settings.encryption, !name.isEmpty, encryption.isEmpty {
            headers.append(("x-amz-server-side-encryption", name))
            if let key = settings.encryptionKey, !key.isEmpty {
                headers.append(("x-amz-server-side-encryption-aws-kms-key-id", key))
            }
        }
        if let acl = settings.acl, !acl.isEmpty { headers.append(("x-amz-acl", acl)) }
        return headers
    }

    private static func customerKey(
        _ settings: any BucketSettings
    ) throws -> [(String, String)] {
        guard let text = settings.customerKey?.text, !text.isEmpty else { return [] }
        guard let key = Base64.decode(text), key.count == 32 else {
            throw RunFailure("s3.sse.customer.key must be 32 bytes encoded in Base64")
        }
        let prefix = "x-amz-server-side-encryption-customer-"
        let digest = Base64.encode(Array(Insecure.MD5.hash(data: key)))
        return [
            ("\(prefix)algorithm", "AES256"), ("\(prefix)key", text), ("\(prefix)key-md5", digest),
        ]
    }
}

/// The endpoint and path prefix of a bucket.
struct S3Address {
    let scheme: String
    /// The host, including the port unless it is the scheme's default.
    let host: String
    private let prefix: String

    /// - Throws: `SettingError` if `store.url` is invalid.
    init(_ settings: any BucketSettings) throws(SettingError) {
        let isPath = settings.usesPathStyle && !settings.isAccelerated
        var server = "s3.\(settings.region).amazonaws.com"
        if settings.region.hasPrefix("cn-") { server += ".cn" }
        var folder = ""
        if settings.isAccelerated { server = "s3-accelerate.amazonaws.com" }
        if let url = settings.storeURL, !url.isEmpty {
            guard let parts = URLComponents(string: url), let scheme = parts.scheme,
                ["http", "https"].contains(scheme), let name = parts.host, !name.isEmpty
            else {
                throw SettingError("store.url", url, "expected a URL such as http://host:port")
            }
            self.scheme = scheme
            let isDefaultPort = parts.port == nil || parts.port == (scheme == "http" ? 80 : 443)
            server = isDefaultPort ? name : "\(name):\(parts.port ?? 0)"
            folder = parts.path
            while folder.hasSuffix("/") { folder.removeLast() }
        } else {
            scheme = "https"
        }
        host = isPath ? server : "\(settings.bucket).\(server)"
        prefix = isPath ? "\(folder)/\(settings.bucket)" : folder
    }

    /// Returns the path of an object, or of the bucket if `key` is empty.
    func path(_ key: String) -> String {
        key.isEmpty ? (prefix.isEmpty ? "/" : prefix) : "\(prefix)/\(key)"
    }
}
