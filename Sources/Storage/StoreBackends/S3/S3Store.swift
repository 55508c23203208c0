import KafkaText
import LogStorage
import MartletHTTPClient
import MartletObjectStore
import RemoteLog

/// A remote store in a bucket of Amazon S3 or a compatible service.
///
/// Each object is written with a single PUT, so a failed upload leaves no parts behind.
final class S3Store: RemoteStore {
    /// The maximum number of keys in one DeleteObjects request.
    static let maxKeysPerDeletion = 1000
    /// The number of DELETE requests that one deletion sends in parallel.
    private static let parallelDeletions = 16
    /// The maximum number of pages of a listing, each of up to 1,000 entries.
    static let maxListingPages = 20_000

    let location: String
    private let options: S3Options
    private let prefix: String
    private let client: StreamingClient
    private let disk = WorkerThreads(name: "store-upload", maxThreads: 8)

    /// Creates the store without connecting.
    init(
        _ options: S3Options, prefix: String, location: String,
        warn: @escaping @Sendable (String) -> Void
    ) throws(StoreError) {
        self.options = options
        self.prefix = prefix
        self.location = location
        do throws(ObjectStoreError) {
            client = try StreamingClient(
                options.bucket, options.connections, environment: options.environment, warn: warn)
        } catch { throw options.failure(error) }
    }

    func perform(_ request: StoreRequest, completion: @escaping @Sendable (StoreOutcome) -> Void) {
        Task {
            do throws(StoreError) { completion(.success(try await response(to: request))) } catch {
                completion(.failure(error))
            }
        }
    }

    func close() {
        client.close()
        disk.stop()
    }

    private func response(to request: StoreRequest) async throws(StoreError) -> StoreResponse {
        switch request {
        case .put(let key, let parts): try await put(key, parts)
        case .get(let key, let range):
            guard range?.count ?? 0 <= StoreRequest.maxReadBytes else { throw .tooLarge(name(key)) }
            return .bytes(try await read(key, S3Download(object: name(key), range: range)))
        case .download(let key, let range, let file, let position):
            _ = try await read(
                key, S3Download(object: name(key), range: range, target: (file, position)))
        case .list(let start): return .objects(try await objects(withPrefix: start))
        case .listFolders(let start):
            var folders: [String] = []
            try await list(start, query: [("delimiter", "/")]) { (page) throws(StoreError) in
                for folder in page.prefixes { folders.append(try relative(folder, start)) }
            }
            return .folders(Self.sorted(folders, by: \.self))
        case .delete(let keys):
            for start in stride(from: 0, to: keys.count, by: Self.maxKeysPerDeletion) {
                try await delete(keys[start...].prefix(Self.maxKeysPerDeletion))
            }
        }
        return .done
    }

    // MARK: Objects

    private func put(_ key: String, _ parts: [ObjectPart]) async throws(StoreError) {
        var request = BucketRequest("PUT", prefix + key, headers: options.bucket.creationHeaders)
        let upload = S3Upload(parts: parts, disk: disk)
        request.headers += try await upload.headers(options.checksum)
        if parts.hasFile || upload.count > S3Upload.maxSignedBytes {
            request.upload = upload
        } else {
            request.body = try MemoryStore.content(of: parts)
        }
        let action = "cannot write \(name(key))"
        let response: HTTPReply
        do { response = try await send(request, action) } catch {
            throw upload.isWhole ? error : .truncatedUpload
        }
        guard response.status == 200, XMLContent(response.body).errorCode == nil else {
            throw options.failure(action, response, isUpload: true)
        }
    }

    /// Returns the bytes that `download` does not write to a file.
    private func read(_ key: String, _ download: S3Download) async throws(StoreError) -> [UInt8] {
        var request = BucketRequest("GET", prefix + key)
        if let range = download.range {
            // HTTP cannot express an empty range.
            if range.isEmpty { return [] }
            request.headers = [("range", "bytes=\(range.lowerBound)-\(range.upperBound - 1)")]
        }
        let action = "cannot read \(name(key))"
        let response = try await send(request, action, to: download)
        if response.status == 200 || response.status == 206 {
            return try download.finish(response)
        }
        if response.status == 416, let range = download.range {
            throw .tooShort(name(key), for: range)
        }
        if Self.isMissing(response) { throw .missing(name(key)) }
        // Amazon S3 denies the read of a missing object unless the policy allows a listing, and a
        // condition on `s3:prefix` may not apply to a read.
        if XMLContent(response.body).errorCode == "AccessDenied",
            let listed = try? await objects(withPrefix: key),
            !listed.contains(where: { $0.key.hasSameBytes(as: key) })
        {
            throw .missing(name(key))
        }
        throw options.failure(action, response)
    }

    /// A load balancer may also send a 404, so this requires S3's error code.
    private static func isMissing(_ response: HTTPReply) -> Bool {
        response.status == 404 && XMLContent(response.body).errorCode == "NoSuchKey"
    }

    private func delete(_ keys: ArraySlice<String>) async throws(StoreError) {
        if keys.count > 1, try await deleteTogether(keys) { return }
        for start in stride(from: keys.startIndex, to: keys.endIndex, by: Self.parallelDeletions) {
            let deletions = keys[start...].prefix(Self.parallelDeletions).map { key in
                Task { await delete(key: key) }
            }
            var failure: StoreError?
            for deletion in deletions {
                if let error = await deletion.value { failure = error }
            }
            if let failure { throw failure }
        }
    }

    private func delete(key: String) async -> StoreError? {
        let action = "cannot delete \(name(key))"
        do throws(StoreError) {
            let response = try await send(BucketRequest("DELETE", prefix + key), action)
            let isDeleted = (200..<300).contains(response.status) || Self.isMissing(response)
            return isDeleted ? nil : options.failure(action, response)
        } catch { return error }
    }

    /// Returns `false` if the objects must be deleted one by one, which reports each failure with
    /// its status. Stores that lack DeleteObjects respond with various errors, such as 400.
    private func deleteTogether(_ keys: ArraySlice<String>) async throws(StoreError) -> Bool {
        let list = keys.map { "<Object><Key>\(XMLContent.escaped(prefix + $0))</Key></Object>" }
        var request = BucketRequest("POST", "", query: [("delete", "")])
        request.body = Array("<Delete><Quiet>true</Quiet>\(list.joined())</Delete>".utf8)
        request.headers = [
            ("content-md5", BucketOptions.digest(request.body)),
            ("content-type", "application/xml"),
        ]
        let action = "cannot delete \(keys.count) objects of \(location)"
        let response = try await send(request, action)
        let content = XMLContent(response.body)
        guard response.status == 200 else {
            let error = options.failure(action, response)
            if error.kind == .rejected || response.status == 501 { return false }
            throw error
        }
        guard content.opens("DeleteResult") else {
            throw StoreError(.unavailable, "\(action): the response is not a valid S3 result")
        }
        return content.elements("Error").allSatisfy { $0.element("Code") == "NoSuchKey" }
    }

    // MARK: Listings

    private func objects(withPrefix start: String) async throws(StoreError) -> [ListedObject] {
        var objects: [ListedObject] = []
        try await list(start, query: []) { (page) throws(StoreError) in
            for (key, size, isArchived) in page.objects {
                objects.append(
                    ListedObject(key: try relative(key, start), size: size, isArchived: isArchived))
            }
        }
        return Self.sorted(objects, by: \.key)
    }

    private func list(
        _ start: String, query: [(String, String)],
        _ receive: (ListingPage) throws(StoreError) -> Void
    ) async throws(StoreError) {
        let action = "cannot list \(name(start))"
        var token: String?
        for _ in 0..<Self.maxListingPages {
            var query = query + [("list-type", "2"), ("prefix", prefix + start)]
            if let token { query.append(("continuation-token", token)) }
            let response = try await send(BucketRequest("GET", "", query: query), action)
            guard response.status == 200 else { throw options.failure(action, response) }
            guard let page = ListingPage(response.body), page.next == nil || page.next != token
            else {
                throw StoreError(
                    .rejected,
                    "\(action): the response is not a valid S3 listing; check "
                        + options.keys.endpoint)
            }
            try receive(page)
            guard let next = page.next else { return }
            token = next
        }
        throw StoreError(.corrupt, "\(action): it has more than \(Self.maxListingPages) pages")
    }

    private func relative(_ key: String, _ start: String) throws(StoreError) -> String {
        guard key.utf8.starts(with: (prefix + start).utf8) else {
            throw StoreError(
                .rejected,
                "cannot list \(name(start)): the store returned a key with another prefix")
        }
        return String(decoding: key.utf8.dropFirst(prefix.utf8.count), as: UTF8.self)
    }

    /// Some stores list in directory order, and repeat a common prefix on the next page.
    private static func sorted<Entry>(_ entries: [Entry], by key: (Entry) -> String) -> [Entry] {
        var distinct: [Entry] = []
        for entry in entries.sorted(by: { key($0).precedesByBytes(key($1)) })
        where distinct.last.map({ key($0).hasSameBytes(as: key(entry)) }) != true {
            distinct.append(entry)
        }
        return distinct
    }

    // MARK: Requests

    /// Returns an object's URL, for messages.
    private func name(_ key: String) -> String {
        let needsSlash = (prefix.isEmpty || prefix.hasSuffix("/")) && !location.hasSuffix("/")
        return needsSlash ? "\(location)/\(key)" : location + key
    }

    private func send(
        _ request: BucketRequest, _ action: String, to sink: S3Download? = nil
    ) async throws(StoreError) -> HTTPReply {
        do { return try await client.send(request, to: sink) } catch let error as StoreError {
            throw error
        } catch {
            let kind = (error as? ObjectStoreError)?.kind ?? .transient
            let failure = options.failure(ObjectStoreError(kind, "\(action): \(error)"))
            guard kind == .rejected else { throw failure }
            throw StoreError(
                .rejected,
                "\(failure); check \(options.keys.endpoint) and martlet.remote.s3.ca.location")
        }
    }
}
