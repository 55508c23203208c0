import LogStorage
import NIOHTTP1
import RemoteLog
import Testing

@testable import StoreBackends

/// The requests that the S3 store sends, and the responses that real stores rarely send.
@Suite struct S3StoreTests {
    private typealias Response = ScriptedServer.Response

    /// Settings with which an upload starts immediately and never times out.
    private static let patient = [
        "martlet.remote.s3.checksum": "none", "martlet.remote.s3.timeout.ms": "\(Int32.max)",
    ]

    /// Returns the result of one request, and the HTTP requests that it caused.
    private func run(
        _ request: StoreRequest, _ responses: [Response], _ settings: [String: String] = [:]
    ) async throws -> (outcome: StoreOutcome, requests: [ScriptedServer.Request]) {
        let server = try await ScriptedServer(responses)
        let outcome = await (try bucketStore(server.url, settings)).outcome(request)
        return (outcome, server.requests)
    }

    private func observe(_ request: StoreRequest, _ responses: Response...) async throws -> Observed
    {
        Observed(try await run(request, responses).outcome)
    }

    // MARK: Writing

    /// The expected values are the published check values of both algorithms.
    @Test(arguments: [
        ("crc32c", "x-amz-checksum-crc32c", "4waSgw=="),
        ("crc32c", "x-amz-sdk-checksum-algorithm", "CRC32C"),
        ("md5", "content-md5", "JfnnlDI7RTiF9RgfG2JNCw=="),
    ])
    func sendsTheChecksumOfAllParts(name: String, header: String, value: String) async throws {
        let file = try Scratch().file(Array("__456789__".utf8))
        let parts: [ObjectPart] = [
            .bytes(Array("123".utf8)), .file(FileSlice(file: file, position: 2, count: 6)),
        ]
        let settings = [
            "martlet.remote.s3.checksum": name, "martlet.remote.s3.sse": "aws:kms",
            "martlet.remote.s3.sse.kms.key.id": "key-1",
        ]
        let (outcome, requests) = try await run(.put("a/b c", parts), [.status(200)], settings)
        let request = try #require(requests.first)
        #expect(Observed(outcome) == .done)
        #expect(request.head.uri == "/bucket/base/a/b%20c")
        #expect(request.body == Array("123456789".utf8))
        let headers = request.head.headers
        #expect(headers[header] == [value])
        #expect(headers["x-amz-content-sha256"] == ["UNSIGNED-PAYLOAD"])
        #expect(headers["x-amz-server-side-encryption"] == ["aws:kms"])
        #expect(headers["x-amz-server-side-encryption-aws-kms-key-id"] == ["key-1"])
        #expect(headers.first(name: "authorization")?.contains(header) == true)
    }

    @Test func streamsCachedAndColdFiles() async throws {
        let content = pattern(2_500_000)
        let disk = MemoryFileSystem()
        let cold = try disk.open("/cold", .create)
        try cold.write(content.span.bytes, at: 0)
        disk.dropCaches()
        let parts = [try Scratch().file(content), cold].map {
            ObjectPart.file(FileSlice(file: $0, position: 0, count: content.count))
        }
        let (outcome, requests) = try await run(
            .put("x", parts + [.bytes(content)]), [.status(200)],
            ["martlet.remote.s3.checksum": "none"])
        let isWhole = requests.map(\.body) == [content + content + content]
        #expect(Observed(outcome) == .done && isWhole)
    }

    @Test(arguments: ["crc32c", "none"])
    func doesNotCompleteTheUploadOfATruncatedFile(checksum: String) async throws {
        let slice = FileSlice(file: try Scratch().file([1, 2]), position: 0, count: 3)
        let (outcome, requests) = try await run(
            .put("x", [.file(slice)]), [.status(200)], ["martlet.remote.s3.checksum": checksum])
        #expect(Observed(outcome) == .failed(.localFile) && requests.isEmpty)
    }

    @Test func failsAnUploadWhoseFileIsTruncatedWhileItWaits() async throws {
        let file = try Scratch().file(pattern(16 << 20))
        let parts = [ObjectPart](
            repeating: .file(FileSlice(file: file, position: 0, count: 16 << 20)), count: 64)
        let response = Response(stalled: { try? file.truncate(to: 0) })
        let result = try await run(.put("x", parts), [response], Self.patient)
        #expect(Observed(result.outcome) == .failed(.localFile))
    }

    @Test func handlesAResponseThatPrecedesTheEndOfTheUpload() async throws {
        let file = try Scratch().file()
        try file.truncate(to: 1 << 30)
        let request = StoreRequest.put(
            "x", [.file(FileSlice(file: file, position: 0, count: 1 << 30))])
        let cases: [(Response, StoreError.Kind)] = [
            (.error(403, "AccessDenied"), .rejected), (.status(200), .unavailable),
        ]
        for (var response, kind) in cases {
            response.isEarly = true
            let result = try await run(request, [response], ["martlet.remote.s3.checksum": "none"])
            #expect(Observed(result.outcome) == .failed(kind))
        }
    }

    @Test func deletesInBatchesOfAThousand() async throws {
        let keys = (0...2000).map { "k\($0)" }
        let done = Response.status(200, "<DeleteResult/>")
        let (outcome, requests) = try await run(.delete(keys), [done, done, .status(204)])
        #expect(Observed(outcome) == .done)
        #expect(requests.map(\.head.method) == [.POST, .POST, .DELETE])
        #expect(requests.last?.head.uri == "/bucket/base/k2000")
        let first = String(decoding: requests[0].body, as: UTF8.self)
        #expect(first.contains("<Key>base/k999</Key>") && !first.contains("k1000"))
    }

    @Test func deletesOneByOneAfterABatchHasFailed() async throws {
        let request = StoreRequest.delete(["a", "b"])
        let partial = Response.status(
            200,
            "<DeleteResult><Error><Key>base/b</Key><Code>AccessDenied</Code></Error></DeleteResult>"
        )
        let denied = Response.error(403, "AccessDenied")
        #expect(try await observe(request, partial, .status(204), denied) == .failed(.rejected))
        let lacking = Response.error(501, "NotImplemented")
        let missing = Response.error(404, "NoSuchKey")
        #expect(try await observe(request, lacking, .status(204), missing) == .done)
        let google = Response.error(400, "InvalidArgument")
        #expect(try await observe(request, google, .status(204), missing) == .done)
        #expect(try await observe(request, .status(200, "<html>")) == .failed(.unavailable))
        #expect(try await observe(request, .error(503, "SlowDown")) == .failed(.unavailable))
    }

    // MARK: Reading

    @Test func acceptsOnlyTheRequestedRange() async throws {
        var cut = Response.partial("2-4/9", "cde")
        cut.bytes = cut.bytes.dropLast()
        cut.closes = true
        let cases: [(Response, Observed)] = [
            (.partial("2-4/9", "cde"), .done), (.partial("2-3/4", "cd"), .failed(.corrupt)),
            (.error(416, "InvalidRange"), .failed(.corrupt)),
            (.status(200, "ab"), .failed(.corrupt)),
            (.partial("3-5/9", "def"), .failed(.unavailable)),
            (.partial("2-4/9", "cdef"), .failed(.unavailable)),
            (.partial("2-4/9", "cd"), .failed(.unavailable)),
            (.partial("9-2/x", "cde"), .failed(.unavailable)),
            (.status(200, "abcdefghi"), .failed(.unavailable)), (cut, .failed(.unavailable)),
        ]
        for (response, expected) in cases {
            let file = try Scratch().file()
            #expect(
                try await observe(.download("x", 2..<5, into: file, at: 1), response) == expected)
            #expect(try file.size <= 4)
            let bytes = expected == .done ? .bytes(Array("cde".utf8)) : expected
            #expect(try await observe(.get("x", 2..<5), response) == bytes)
        }
    }

    @Test func rejectsAnObjectThatIsTooLargeForMemory() async throws {
        let head = "HTTP/1.1 200 OK\r\nContent-Length: \(StoreRequest.maxReadBytes + 1)\r\n\r\n"
        let response = Response(bytes: Array(head.utf8))
        #expect(try await observe(.get("x", nil), response) == .failed(.corrupt))
    }

    @Test func aFailedDiskIsNotAFailedStore() async throws {
        let file = try Scratch().file()
        file.close()
        let request = StoreRequest.download("x", 0..<1, into: file, at: 0)
        #expect(try await observe(request, .partial("0-0/1", "a")) == .failed(.localFile))
    }

    @Test func listsAnObjectWhoseReadIsDenied() async throws {
        let request = StoreRequest.get("x", nil)
        let denied = Response.error(403, "AccessDenied")
        #expect(try await observe(request, denied, .listing(["base/xy"])) == .failed(.notFound))
        #expect(try await observe(request, denied, .listing(["base/x"])) == .failed(.rejected))
    }

    /// The scripted server is the proxy, so the bucket's host name need not resolve.
    @Test func putsTheBucketInTheHostName() async throws {
        let server = try await ScriptedServer([.listing([]), .status(200)])
        let proxy = "-Dhttp.proxyHost=127.0.0.1 -Dhttp.proxyPort=\(server.port)"
        let store = try bucketStore(
            "http://localhost:\(server.port)", ["martlet.remote.s3.path.style.access": "false"],
            javaOptions: proxy + " -Dhttp.nonProxyHosts=")
        #expect(await store.observe(.list("")) == .objects([]))
        #expect(await store.observe(.get("a+b", nil)) == .bytes([]))
        let host = "bucket.localhost:\(server.port)"
        let targets = ["/?list-type=2&prefix=base%2F", "/base/a%2Bb"]
        #expect(server.requests.map(\.head.uri) == targets.map { "http://\(host)\($0)" })
        #expect(server.requests.allSatisfy { $0.head.headers["host"] == [host] })
    }

    @Test func joinsAndSortsPages() async throws {
        let (outcome, requests) = try await run(
            .list("0"), [.listing(["base/0/a"], next: "t+1"), .listing(["base/0-b", "base/0/a"])])
        #expect(Observed(outcome) == .objects(["0-b", "0/a"].map { .init(key: $0, size: 1) }))
        #expect(
            requests.last?.head.uri
                == "/bucket?continuation-token=t%2B1&list-type=2&prefix=base%2F0")
    }

    @Test func neverReturnsAPartOfAListing() async throws {
        let first = Response.listing(["base/a"], next: "t")
        #expect(
            try await observe(.list(""), first, .error(503, "SlowDown")) == .failed(.unavailable))
        #expect(try await observe(.list(""), first, first) == .failed(.rejected))
        #expect(try await observe(.list(""), .status(200, "<html>")) == .failed(.rejected))
        #expect(try await observe(.list(""), .listing(["other/a"])) == .failed(.rejected))
    }

    // MARK: Failures

    @Test(arguments: [
        (404, "NoSuchKey", StoreError.Kind.notFound, "s3://bucket/base/x does not exist"),
        (404, "NoSuchBucket", .rejected, "create the bucket bucket"),
        (404, "", .rejected, "check martlet.remote.s3.endpoint"),
        (403, "SignatureDoesNotMatch", .rejected, "martlet.remote.s3.secret.access.key"),
        (403, "AccessDenied", .rejected, "s3:GetObject"),
        (403, "InvalidObjectState", .rejected, "lifecycle rule"),
        (301, "PermanentRedirect", .rejected, "martlet.remote.s3.region"),
        (307, "TemporaryRedirect", .rejected, "martlet.remote.s3.region"),
        (400, "IllegalLocationConstraintException", .rejected, "martlet.remote.s3.region"),
        (403, "InvalidSecurity", .rejected, "martlet.remote.s3.access.key.id"),
        (503, "SlowDown", .unavailable, "s3://bucket/base/x"), (502, "", .unavailable, "502"),
        (408, "", .unavailable, "408"),
    ])
    func classifiesErrors(status: Int, code: String, kind: StoreError.Kind, text: String)
        async throws
    {
        let response = code.isEmpty ? Response.status(status) : .error(status, code)
        let outcome = try await run(.get("x", nil), [response, response]).outcome
        let error = #expect(throws: StoreError.self) { try outcome.get() }
        #expect(error?.kind == kind)
        #expect(error?.description.contains(text) == true)
        #expect(error?.description.contains("martlet-secret") == false)
    }

    @Test func reusesAConnectionAndReplacesAClosedOne() async throws {
        let found = Response.status(200, "a")
        let server = try await ScriptedServer([found, found, .close, found, .close, .close])
        let store = try bucketStore(server.url)
        for _ in 0..<3 { #expect(await store.observe(.get("x", nil)) == .bytes([97])) }
        #expect(server.connections == 2)
        #expect(await store.observe(.get("x", nil)) == .failed(.unavailable))
        #expect(server.connections == 3)
    }

    @Test func closingFailsTheRequestsInFlightAndLaterOnes() async throws {
        let (arrivals, arrived) = AsyncStream.makeStream(of: Void.self)
        let stall = Response(stalled: { arrived.yield() })
        let server = try await ScriptedServer([.status(200), stall])
        let store = try bucketStore(server.url, Self.patient)
        #expect(await store.observe(.get("x", nil)) == .bytes([]))
        async let inFlight = store.outcome(.get("x", nil))
        for await _ in arrivals { break }
        store.close()
        #expect(Observed(await inFlight) == .failed(.unavailable))
        #expect(await store.observe(.get("x", nil)) == .failed(.unavailable))
        #expect(server.connections == 1)
    }

    /// KAFKA-19425: an upload that hangs must fail, so that it is reported and retried.
    @Test func aRequestWithoutProgressFails() async throws {
        let result = try await run(
            .put("x", [.bytes([1])]), [.silence], ["martlet.remote.s3.timeout.ms": "50"])
        #expect(Observed(result.outcome) == .failed(.unavailable))
    }
}
