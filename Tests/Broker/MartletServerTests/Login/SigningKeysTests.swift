import Foundation
import Synchronization
import Testing

@testable import MartletServer

/// The provider's keys during an outage.
@Suite(.timeLimit(.minutes(5))) struct SigningKeysTests {
    private struct Unavailable: Error {}

    /// A provider that returns the given documents in turn and fails for `nil`; the last repeats.
    private final class Provider: Sendable {
        let requests = Atomic(0)
        private let documents: [String?]

        init(_ documents: String?...) { self.documents = documents }

        func keys(refresh: Duration = .seconds(86_400), backoff: Duration) -> SigningKeys {
            SigningKeys(
                .init(refresh: refresh, backoff: backoff, maxBackoff: backoff * 4),
                fetch: { [self] in
                    let index = requests.add(1, ordering: .relaxed).oldValue
                    guard let text = documents[min(index, documents.count - 1)] else {
                        throw Unavailable()
                    }
                    return Array(text.utf8)
                }, reportFailure: { _ in })
        }

        func waitForRequests(_ count: Int) async throws {
            while requests.load(ordering: .relaxed) < count {
                try await Task.sleep(for: .milliseconds(5))
            }
        }
    }

    private func document() -> String { #"{"keys":[\#(TokenSigner().webKey(id: "k"))]}"# }

    @Test(arguments: [nil, "<html>Maintenance</html>", #"{"error":"busy"}"#])
    func failedRefreshKeepsKeysAndIsRetried(response: String?) async throws {
        let provider = Provider(document(), response)
        let keys = provider.keys(refresh: .milliseconds(1), backoff: .milliseconds(1))
        let first = try #require(await keys.current())
        let refresh = Task { await keys.keepFresh() }
        defer { refresh.cancel() }
        try await provider.waitForRequests(5)
        #expect(await keys.current() === first)
        #expect(await keys.lastFailure != nil)
    }

    @Test func recoversFromOutageAtStartup() async throws {
        let provider = Provider(nil, nil, document())
        let keys = provider.keys(backoff: .milliseconds(1))
        let refresh = Task { await keys.keepFresh() }
        defer { refresh.cancel() }
        try await provider.waitForRequests(3)
        #expect(await keys.current() != nil)
        #expect(await keys.lastFailure == nil)
    }

    @Test func loginsDoNotBypassBackoff() async {
        let provider = Provider(nil)
        let keys = provider.keys(backoff: .seconds(86_400))
        for _ in 0..<20 { #expect(await keys.current() == nil) }
        #expect(provider.requests.load(ordering: .relaxed) == 1)
    }

    @Test func unknownKeysCauseOneRequestPerInterval() async throws {
        let provider = Provider(document(), document())
        let keys = provider.keys(backoff: .seconds(86_400))
        let first = await keys.current()
        let start = ContinuousClock.now
        for _ in 0..<20 { #expect(await keys.reloaded() !== first) }
        let intervals = Int((.now - start) / SigningKeys.onDemandInterval)
        let requests = provider.requests.load(ordering: .relaxed)
        #expect(requests <= 2 + intervals)
    }

    @Test func emptyKeySetRevokesKeys() async throws {
        let keys = Provider(document(), #"{"keys":[]}"#).keys(backoff: .seconds(86_400))
        let first = try #require(await keys.current())
        #expect(await keys.reloaded() !== first)
    }
}
