import MartletHTTPClient
import ObjectStoreCore

/// A client for one bucket of Amazon S3 or a compatible store. It does not retry requests.
package struct S3Client: Sendable {
    /// The maximum number of bytes that one request reads.
    private static let maxReadBytes = 16 << 20

    private let options: BucketOptions
    private let transport: any HTTPTransport
    private let signer: BucketSigner

    /// Creates a client without connecting.
    ///
    /// - Parameters:
    ///   - transport: sends the requests to the store and to STS.
    ///   - environment: the variables that configure the sources of credentials.
    ///   - warn: receives the failures that do not fail a request.
    package init(
        _ options: BucketOptions, transport: any HTTPTransport, environment: [String: String],
        warn: @escaping @Sendable (String) -> Void
    ) {
        self.options = options
        self.transport = transport
        signer = BucketSigner(options, sts: transport, environment: environment, warn: warn)
    }

    /// Verifies that the bucket exists and that the store accepts the credentials. Succeeds without
    /// permission to list the bucket, which a user with write access may lack.
    package func check() async throws(ObjectStoreError) {
        let head = try await send("HEAD", "")
        if head.status < 300 { return }
        // The response to HEAD has no body, so repeat the request in a form that returns the cause.
        let response = try await send("GET", "", [("list-type", "2"), ("max-keys", "1")])
        let error = Self.failure(response, "cannot access the bucket \(options.name)")
        if response.status < 300 || (response.status == 403 && error.kind == .rejected) { return }
        throw error
    }

    // MARK: Writing

    /// Writes an object in one request.
    package func put(_ key: String, _ body: [UInt8]) async throws(ObjectStoreError) {
        let headers = options.creationHeaders + digestHeaders(body)
        let response = try await send("PUT", key, headers: headers, body: body)
        guard response.status == 200 else { throw Self.failure(response, "PUT \(key)") }
    }

    /// Starts a multipart upload and returns its id.
    package func begin(_ key: String) async throws(ObjectStoreError) -> String {
        let response = try await send(
            "POST", key, [("uploads", "")], headers: options.creationHeaders)
        guard response.status == 200, let id = XMLContent(response.body).element("UploadId") else {
            throw Self.failure(response, "cannot upload \(key)")
        }
        return id
    }

    /// Uploads a part (numbered from 1) and returns its ETag, which `complete` needs.
    package func put(
        _ key: String, part: Int, of upload: String, _ body: [UInt8]
    ) async throws(ObjectStoreError) -> String {
        let query = [("partNumber", String(part)), ("uploadId", upload)]
        let headers = options.dataHeaders + digestHeaders(body)
        let response = try await send("PUT", key, query, headers: headers, body: body)
        guard response.status == 200, let tag = response.header("etag") else {
            throw Self.failure(response, "cannot upload part \(part) of \(key)")
        }
        return tag
    }

    /// Completes a multipart upload.
    package func complete(
        _ key: String, _ upload: String, parts: [String]
    ) async throws(ObjectStoreError) {
        let list = parts.enumerated().map { index, tag in
            "<Part><PartNumber>\(index + 1)</PartNumber><ETag>\(tag)</ETag></Part>"
        }
        let body = "<CompleteMultipartUpload>\(list.joined())</CompleteMultipartUpload>"
        let response = try await send("POST", key, [("uploadId", upload)], body: Array(body.utf8))
        let code = XMLContent(response.body).errorCode
        if response.status == 200, code == nil { return }
        if code == "NoSuchUpload" {
            // Check whether the object exists with this number of parts: an earlier request may
            // have completed the upload and lost its response.
            let found = try await send("HEAD", key, headers: options.dataHeaders)
            if found.status == 200, found.header("etag")?.contains("-\(parts.count)\"") == true {
                return
            }
        }
        throw Self.failure(response, "cannot complete the multipart upload of \(key)")
    }

    /// Aborts a multipart upload, whose parts would otherwise be billed indefinitely.
    package func abort(_ key: String, _ upload: String) async throws(ObjectStoreError) {
        let response = try await send("DELETE", key, [("uploadId", upload)])
        guard response.status < 300 || response.status == 404 else {
            throw Self.failure(response, "cannot abort the multipart upload of \(key)")
        }
    }

    /// Replaces the tags of an object.
    package func tag(
        _ key: String, with tags: [(key: String, value: String)]
    ) async throws(ObjectStoreError) {
        let list = tags.map { tag in
            let key = XMLContent.escaped(tag.key)
            let value = XMLContent.escaped(tag.value)
            return "<Tag><Key>\(key)</Key><Value>\(value)</Value></Tag>"
        }
        let body = Array("<Tagging><TagSet>\(list.joined())</TagSet></Tagging>".utf8)
        let headers = [("content-md5", BucketOptions.digest(body))]
        let response = try await send("PUT", key, [("tagging", "")], headers: headers, body: body)
        guard response.status < 300 else { throw Self.failure(response, "cannot tag \(key)") }
    }

    private func digestHeaders(_ body: [UInt8]) -> [(String, String)] {
        options.sendsDigest ? [("content-md5", BucketOptions.digest(body))] : []
    }

    // MARK: Reading

    /// Returns one page of the objects with a key prefix, in key order, and the continuation token
    /// for the next page.
    package func list(
        _ prefix: String, after token: String?
    ) async throws(ObjectStoreError) -> (objects: [StoredObject], next: String?) {
        var query = [("list-type", "2"), ("prefix", prefix)]
        if let token { query.append(("continuation-token", token)) }
        let response = try await send("GET", "", query)
        guard response.status == 200 else {
            throw Self.failure(response, "cannot list the objects under \(prefix)")
        }
        let found = XMLContent(response.body)
        let objects = found.elements("Contents").compactMap { StoredObject($0) }
        return (objects, found.element("NextContinuationToken"))
    }

    /// Returns exactly the requested byte range of an object.
    ///
    /// - Throws: `transient` if the object has changed since it was listed.
    package func read(
        _ object: StoredObject, _ range: Range<Int>
    ) async throws(ObjectStoreError) -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < range.count {
            let start = range.lowerBound + bytes.count
            let count = min(Self.maxReadBytes, range.upperBound - start)
            let headers = [
                ("if-match", object.tag), ("range", "bytes=\(start)-\(start + count - 1)"),
            ]
            let response = try await send("GET", object.key, headers: options.dataHeaders + headers)
            switch response.status {
            case 200, 206:
                guard response.body.count == count else {
                    throw ObjectStoreError(
                        .transient,
                        "\(object.key): the object store returned a different byte range than "
                            + "requested")
                }
                bytes += response.body
            case 404, 412:
                throw ObjectStoreError(
                    .transient,
                    "the object \(object.key) was deleted or modified while it was being read")
            default: throw Self.failure(response, "GET \(object.key)")
            }
        }
        return bytes
    }

    // MARK: Requests

    private func send(
        _ method: String, _ key: String, _ query: [(String, String)] = [],
        headers: [(String, String)] = [], body: [UInt8] = []
    ) async throws(ObjectStoreError) -> HTTPReply {
        var request = BucketRequest(method, key, query: query, headers: headers)
        request.body = body
        let signed = try await signer.sign(request)
        let response = try await transport.response(
            method, signer.origin + signed.target, headers: signed.headers, body: body)
        await signer.received(response, to: signed)
        return response
    }

    private static func failure(_ response: HTTPReply, _ request: String) -> ObjectStoreError {
        ObjectStoreError(request, response)
    }
}
