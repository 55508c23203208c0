import Foundation
import MartletHTTPClient
import NIOHTTP1
import Synchronization
import TestSupport
import Testing

@testable import MartletObjectStore

/// A container endpoint in memory, with a virtual clock. It issues credentials for one hour.
private final class Endpoint: HTTPTransport {
    struct State {
        var now: Int64 = 0
        var status = HTTPResponseStatus.ok
        var isHeld = false
        /// The `Authorization` header of each request.
        var tokens: [String] = []
        var warnings = 0
    }

    let state = Mutex(State())

    var requests: Int { state.withLock { $0.tokens.count } }

    func send(
        _ method: String, _ url: String, headers: [(String, String)], body: [UInt8]
    ) async throws(HTTPFailure) -> HTTPReply {
        state.withLock { $0.tokens.append(headers.first?.1 ?? "") }
        while state.withLock({ $0.isHeld }) { try? await Task.sleep(for: .milliseconds(1)) }
        let (status, now) = state.withLock { ($0.status, $0.now) }
        let end = Date(timeIntervalSince1970: Double(now / 1000 + 3600)).formatted(.iso8601)
        let json = #"{"AccessKeyId":"k\#(requests)","SecretAccessKey":"s","Expiration":"\#(end)"}"#
        return HTTPReply(status: status, headers: [:], body: Array(json.utf8))
    }

    func cache(_ more: [String: String] = [:]) -> CredentialCache {
        let environment = [
            "AWS_CONTAINER_CREDENTIALS_FULL_URI": "https://container.invalid/", "HOME": "/dev/null",
            "AWS_EC2_METADATA_DISABLED": "true",
        ]
        let retriever = CredentialRetriever(
            provider: .defaultChain, region: "r", environment: environment.merging(more) { $1 },
            sts: self, metadata: self)
        return CredentialCache(
            retriever, now: { self.state.withLock { $0.now } },
            warn: { _ in self.state.withLock { $0.warnings += 1 } })
    }

    /// Returns the access key that the cache has at a time.
    func key(_ cache: CredentialCache, atSecond second: Int64) async throws -> String {
        state.withLock { $0.now = second * 1000 }
        return try await cache.credentials().accessKey
    }
}

@Suite struct CredentialCacheTests {
    private let endpoint = Endpoint()

    private func withFile(_ body: (String) async throws -> Void) async throws {
        let file = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
        defer { try? FileManager.default.removeItem(at: file) }
        try await body(file.path)
    }

    @Test func renewsFifteenMinutesEarlyWithTheCurrentToken() async throws {
        try await withFile { path in
            let cache = endpoint.cache(["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": path])
            try "first\n".write(toFile: path, atomically: true, encoding: .utf8)
            #expect(try await endpoint.key(cache, atSecond: 0) == "k1")
            try "second".write(toFile: path, atomically: true, encoding: .utf8)
            #expect(try await endpoint.key(cache, atSecond: 2699) == "k1")
            #expect(try await endpoint.key(cache, atSecond: 2700) == "k2")
            #expect(endpoint.state.withLock { $0.tokens } == ["first", "second"])
        }
    }

    @Test func keepsValidCredentialsDuringAnOutage() async throws {
        let cache = endpoint.cache()
        _ = try await endpoint.key(cache, atSecond: 0)
        endpoint.state.withLock { $0.status = .notFound }
        for second: Int64 in [3000, 3009, 3010] {
            #expect(try await endpoint.key(cache, atSecond: second) == "k1")
        }
        #expect(endpoint.requests == 3 && endpoint.state.withLock { $0.warnings } == 2)
        let error = await #expect(throws: ObjectStoreError.self) {
            try await endpoint.key(cache, atSecond: 3600)
        }
        #expect(error?.kind == .transient)
        endpoint.state.withLock { $0.status = .ok }
        #expect(try await endpoint.key(cache, atSecond: 3600) == "k5")
    }

    @Test func hasOneRetrievalInFlight() async throws {
        let endpoint = endpoint
        let cache = endpoint.cache()
        let first = (0..<20).map { _ in Task { try await cache.credentials().accessKey } }
        for task in first { #expect(try await task.value == "k1") }
        endpoint.state.withLock { $0.isHeld = true }
        let renewal = Task { try await endpoint.key(cache, atSecond: 3000) }
        try await eventually("the renewal") { endpoint.requests == 2 }
        #expect(try await cache.credentials().accessKey == "k1")
        endpoint.state.withLock { $0.isHeld = false }
        #expect(try await renewal.value == "k2" && endpoint.requests == 2)
    }

    @Test func replacesCredentialsThatTheStoreRejects() async throws {
        let cache = endpoint.cache()
        let first = try await cache.credentials()
        await cache.discard(first)
        #expect(try await cache.credentials().accessKey == "k2")
        await cache.discard(first)
        #expect(try await cache.credentials().accessKey == "k2")
    }

    @Test func usesTheEnvironmentWithoutReadingProfiles() async throws {
        // A directory cannot be read as a file.
        let cache = endpoint.cache([
            "AWS_CONFIG_FILE": "/", "AWS_ACCESS_KEY_ID": "a", "AWS_SECRET_ACCESS_KEY": "b",
        ])
        #expect(try await cache.credentials().accessKey == "a")
    }

    @Test func readsProfilesAgainUpToTheSizeLimit() async throws {
        try await withFile { path in
            let cache = endpoint.cache(["AWS_SHARED_CREDENTIALS_FILE": path])
            func key(_ name: String, size: Int) async throws -> String {
                let text = "[default]\naws_access_key_id=\(name)\naws_secret_access_key=s\n#"
                try (text + String(repeating: "x", count: size - text.count))
                    .write(toFile: path, atomically: true, encoding: .utf8)
                return try await cache.credentials().accessKey
            }
            let small = try await key("a", size: 100)
            let largest = try await key("b", size: Profiles.maxFileBytes)
            #expect(small == "a" && largest == "b")
            await #expect(throws: ObjectStoreError.self) {
                try await key("c", size: Profiles.maxFileBytes + 1)
            }
        }
    }
}
