import KafkaProtocol
import KafkaWire
import NodeStatus
import Testing

@testable import BrokerCore
@testable import ClusterPeers

/// Tests a connection to another node, one event at a time.
@Suite struct PeerConnectionTests {
    @Test func handshakeNegotiatesHighestCommonVersion() throws {
        var peer = ScriptedPeer()
        peer.submit(1, versions: 0...12)
        let question = try peer.connect()
        #expect(question.key == .apiVersions)
        #expect(question.version == 3)
        peer.respondWithVersions(question, [.metadata: 4...9])
        let request = try #require(peer.takeSent().first)
        #expect(request.key == .metadata)
        #expect(request.version == 9)
        peer.answer(request, ControllerlessMetadata.body(version: 9))
        let (version, body) = try #require(peer.responses[1])
        #expect(version == 9)
        #expect(try MetadataResponse(decoding: body, version: 9).clusterID == "c")
    }

    @Test(arguments: [PeerLane.quorumFetch, .control])
    func countsQuorumTraffic(on lane: PeerLane) throws {
        var peer = ScriptedPeer()
        peer.submit(1, lane: lane)
        peer.respondWithVersions(try peer.connect(), [.metadata: 0...9])
        let request = try #require(peer.takeSent().first)
        let body = ControllerlessMetadata.body(version: 9)
        peer.answer(request, body)
        let traffic = peer.connections.quorumTraffic
        let isCounted = lane == .quorumFetch
        #expect(traffic.requests == (isCounted ? 2 : 0))
        #expect(traffic.responses == (isCounted ? 1 : 0))
        #expect((traffic.bytesIn > body.count) == isCounted)
        #expect((traffic.bytesOut > 0) == isCounted)
    }

    @Test func reconnectsUntilTheAddressLeadsToTheExpectedNode() throws {
        var settings = PeerSettings()
        settings.clusterID = "c"
        var peer = ScriptedPeer(settings)
        for (id, error) in [(UInt64(1), KafkaError.rebootstrapRequired), (2, KafkaError.none)] {
            peer.advanceToDeadline()
            peer.submit(id)
            peer.respondWithVersions(try peer.connect(), [.metadata: 0...9, .apiVersions: 0...5])
            let sent = peer.takeSent()
            try #require(sent.map(\.key) == [.apiVersions])
            peer.answer(
                sent[0], try ApiVersionsResponse(errorCode: error.rawValue).encoded(version: 5))
        }
        #expect(peer.failures[1]?.description.contains("is not node 2") == true)
        #expect(peer.connects == 2 && peer.closes == 1)
        #expect(peer.takeSent().map(\.key) == [.metadata])
    }

    @Test func skipsIdentityCheckOfOlderNode() throws {
        var settings = PeerSettings()
        settings.clusterID = "c"
        var peer = ScriptedPeer(settings)
        peer.submit(1)
        peer.respondWithVersions(try peer.connect(), [.metadata: 0...9, .apiVersions: 0...4])
        #expect(peer.takeSent().map(\.key) == [.metadata])
    }

    @Test func eachProbeConnectsImmediately() throws {
        var peer = ScriptedPeer()
        peer.submit(1, lane: .probe)
        peer.refuse("reset")
        peer.submit(2, lane: .probe)
        peer.respondWithVersions(try peer.connect(), [.metadata: 0...9])
        let request = try #require(peer.takeSent().first)
        peer.answer(request, ControllerlessMetadata.body(version: 9))
        peer.submit(3, lane: .probe)
        #expect(peer.responses[2] != nil && peer.connects == 3 && peer.closes == 1)
    }

    @Test func retriesHandshakeWithOlderVersion() throws {
        var peer = ScriptedPeer()
        peer.submit(1)
        let first = try peer.connect()
        peer.answer(first, try Self.errorResponse(upTo: 2).encoded(version: 0), headerVersion: 0)
        let second = try #require(peer.takeSent().first)
        #expect(second.version == 2)
        peer.respondWithVersions(second, [.metadata: 0...1])
        #expect(peer.takeSent().first?.version == 1)
    }

    @Test func failsIfEveryVersionIsRejected() throws {
        var peer = ScriptedPeer()
        peer.submit(1)
        var question = try peer.connect()
        var requested = 1
        while question.version > 0 {
            peer.answer(
                question, try Self.errorResponse(upTo: 99).encoded(version: 0), headerVersion: 0)
            question = try #require(peer.takeSent().first)
            requested += 1
            try #require(requested < 10)
        }
        peer.answer(
            question, try Self.errorResponse(upTo: 99).encoded(version: 0), headerVersion: 0)
        #expect(peer.closes == 1)
        guard case .unreachable = peer.failures[1] else {
            Issue.record("expected unreachable, got \(String(describing: peer.failures[1]))")
            return
        }
    }

    @Test func pipelinesRequestsInOrder() throws {
        var peer = try ScriptedPeer.ready()
        for id in 1...3 { peer.submit(UInt64(id)) }
        let sent = peer.takeSent()
        #expect(sent.count == 3)
        for (request, id) in zip(sent, 1...3) {
            #expect(peer.responses[UInt64(id)] == nil)
            peer.answer(request, ControllerlessMetadata.body(version: request.version))
            #expect(peer.responses[UInt64(id)] != nil)
        }
    }

    @Test func readsResponsesSplitAtAnyByte() throws {
        for piece in [1, 2, 3, 5, 7, 8, 9, 11, 64] {
            var peer = try ScriptedPeer.ready()
            for id in 1...3 { peer.submit(UInt64(id)) }
            let bytes = peer.takeSent().flatMap { request in
                ScriptedPeer.frame(request, ControllerlessMetadata.body(version: request.version))
            }
            for start in stride(from: 0, to: bytes.count, by: piece) {
                peer.receive(Array(bytes[start..<min(start + piece, bytes.count)]))
            }
            #expect(peer.responses.count == 3, "in pieces of \(piece)")
            for (version, body) in peer.responses.values {
                #expect(body == ControllerlessMetadata.body(version: version))
            }
        }
    }

    @Test func skipsTaggedFieldsInHeader() throws {
        var peer = try ScriptedPeer.ready()
        peer.submit(1)
        let request = try #require(peer.takeSent().first)
        let body = ControllerlessMetadata.body(version: request.version)
        peer.answer(request, [1, 7, 2, 0xAA, 0xBB] + body, headerVersion: 0)
        #expect(peer.responses[1]?.body == body)
    }

    /// The header has one tagged field whose declared size exceeds the response.
    @Test func malformedHeaderTagsCloseConnection() throws {
        var peer = try ScriptedPeer.ready()
        peer.submit(1)
        let request = try #require(peer.takeSent().first)
        peer.answer(request, [1, 7, 100, 0xAA], headerVersion: 0)
        #expect(peer.closes == 1 && peer.responses[1] == nil)
        guard case .closed(let reason) = peer.failures[1] else {
            Issue.record("got \(String(describing: peer.failures[1]))")
            return
        }
        #expect(reason.contains("malformed response header"))
    }

    @Test func queuesRequestsBeyondInFlightLimit() throws {
        var settings = PeerSettings()
        settings.maxInFlight = 2
        var peer = try ScriptedPeer.ready(settings)
        for id in 1...3 { peer.submit(UInt64(id)) }
        let sent = peer.takeSent()
        #expect(sent.count == 2)
        peer.answer(sent[0], ControllerlessMetadata.body(version: sent[0].version))
        #expect(peer.takeSent().count == 1)
    }

    @Test func failsRequestsBeyondQueueLimit() {
        var settings = PeerSettings()
        settings.maxWaiting = 2
        var peer = ScriptedPeer(settings)
        for id in 1...3 { peer.submit(UInt64(id)) }
        #expect(peer.failures.keys.sorted() == [3])
    }

    @Test func failsRequestForUnsupportedAPI() throws {
        var peer = try ScriptedPeer.ready()
        peer.submit(1, versions: 0...0)
        #expect(peer.takeSent().count == 1)
        peer = try ScriptedPeer.ready(offering: [.fetch: 4...18])
        peer.submit(2)
        #expect(peer.failures[2] == .unsupportedVersion)
        peer = try ScriptedPeer.ready(offering: [.metadata: 9...9])
        peer.submit(3, versions: 0...8)
        #expect(peer.failures[3] == .unsupportedVersion)
    }

    private static func errorResponse(upTo version: Int16) -> ApiVersionsResponse {
        ApiVersionsResponse(
            errorCode: KafkaError.unsupportedVersion.rawValue,
            apiKeys: [
                .init(apiKey: APIKey.apiVersions.rawValue, minVersion: 0, maxVersion: version)
            ])
    }
}

/// Tests failures of a connection to another node.
@Suite struct PeerConnectionFailureTests {
    @Test func refusedConnectionFailsAllQueuedRequests() {
        var peer = ScriptedPeer()
        peer.submit(1)
        peer.submit(2)
        peer.refuse("connection refused")
        #expect(peer.failures[1] == .unreachable("other:9092: connection refused"))
        #expect(peer.failures[2] == .unreachable("other:9092: connection refused"))
    }

    @Test func backoffGrowsUpToItsLimit() {
        var peer = ScriptedPeer()
        peer.submit(1)
        var rests: [Int64] = []
        for id in 2...9 {
            peer.refuse("refused")
            let before = peer.nowNs
            let attempts = peer.connects
            peer.submit(UInt64(id))
            #expect(peer.connects == attempts, "no attempt during the backoff")
            peer.advanceToDeadline()
            #expect(peer.connects == attempts + 1)
            rests.append((peer.nowNs - before) / 1_000_000)
        }
        #expect((40...60).contains(rests[0]))
        #expect((80...120).contains(rests[1]))
        #expect(rests.suffix(2).allSatisfy { (800...1200).contains($0) })
    }

    @Test func brokenConnectionFailsRequestsAndReconnects() throws {
        var peer = try ScriptedPeer.ready()
        peer.submit(1)
        peer.breakOff("reset by peer")
        #expect(peer.failures[1] == .closed("other:9092: reset by peer"))
        peer.submit(2)
        peer.advanceToDeadline()
        peer.respondWithVersions(try peer.connect(), [.metadata: 0...13])
        let request = try #require(peer.takeSent().first)
        peer.answer(request, ControllerlessMetadata.body(version: request.version))
        #expect(peer.responses[2] != nil)
    }

    @Test func discardsClosedIdleConnection() throws {
        var peer = try ScriptedPeer.ready()
        peer.breakOff("idle")
        #expect(peer.connections.nextDeadline == nil)
        let attempts = peer.connects
        peer.submit(1)
        #expect(peer.connects == attempts + 1, "no backoff is needed")
    }

    @Test func requestTimeoutClosesConnection() throws {
        var peer = try ScriptedPeer.ready()
        peer.submit(1, timeoutMs: 100)
        peer.submit(2, timeoutMs: 5000)
        peer.advance(ms: 99)
        #expect(peer.failures.isEmpty)
        peer.advance(ms: 1)
        #expect(peer.failures[1] == .timedOut)
        guard case .closed = peer.failures[2] else {
            Issue.record("a request behind a stuck one fails too")
            return
        }
        #expect(peer.closes == 1)
    }

    @Test(arguments: [false, true])
    func onlyALinkWaitsForASlowResponse(isLink: Bool) throws {
        var peer = ScriptedPeer()
        let link = try LinkSettings(name: "east", values: ["bootstrap.servers": "other:9092"])
        peer.endpoint.link = isLink ? link.connection : nil
        peer.submit(1, timeoutMs: 100)
        peer.respondWithVersions(try peer.connect(), [.metadata: 0...13])
        let frame = ScriptedPeer.frame(try #require(peer.takeSent().first), [1, 2, 3])
        for byte in frame.dropLast() {
            peer.receive([byte])
            peer.advance(ms: 99)
        }
        #expect(peer.failures.isEmpty == isLink)
        peer.advance(ms: 1)
        #expect(peer.failures == [1: .timedOut] && peer.closes == 1)
    }

    @Test(arguments: [false, true]) func onlyALinkClosesAnUnusedConnection(isLink: Bool) throws {
        var peer = ScriptedPeer()
        let link = try LinkSettings(name: "east", values: ["bootstrap.servers": "other:9092"])
        peer.endpoint.link = isLink ? link.connection : nil
        peer.submit(1)
        peer.respondWithVersions(try peer.connect(), [.metadata: 0...13])
        let request = try #require(peer.takeSent().first)
        peer.answer(request, ControllerlessMetadata.body(version: request.version))
        peer.advance(ms: PeerConnectionCore.linkIdleNs / 1_000_000 - 1)
        #expect(peer.closes == 0)
        peer.advance(ms: 1)
        #expect(peer.closes == (isLink ? 1 : 0) && peer.connections.nextDeadline == nil)
        peer.submit(2)
        #expect(peer.connects == (isLink ? 2 : 1) && peer.failures.isEmpty)
    }

    @Test func queuedRequestTimesOutWhileConnecting() {
        var peer = ScriptedPeer()
        peer.submit(1, timeoutMs: 100)
        peer.submit(2, timeoutMs: 5000)
        peer.advance(ms: 100)
        #expect(peer.failures == [1: .timedOut])
        #expect(peer.closes == 0)
    }

    @Test func handshakeTimesOut() throws {
        var peer = ScriptedPeer()
        peer.submit(1, timeoutMs: 60_000)
        _ = try peer.connect()
        peer.advance(ms: PeerSettings().setupTimeoutMs)
        #expect(peer.closes == 1)
        #expect(peer.failures.count == 1)
    }

    @Test(
        arguments: [
            [0xFF, 0xFF, 0xFF, 0xFF, 0, 0, 0, 1], [0, 0, 0, 3, 0, 0, 0, 1],
            [0, 0, 0x20, 0x01, 0, 0, 0, 1], [0, 0, 0, 8, 0, 0, 0, 77],
        ] as [[UInt8]])
    func invalidLengthOrUnexpectedResponseClosesConnection(_ bytes: [UInt8]) throws {
        var settings = PeerSettings()
        settings.frameBytes = 8192
        var peer = try ScriptedPeer.ready(settings)
        peer.submit(1)
        peer.receive(bytes)
        #expect(peer.closes == 1)
        guard case .closed = peer.failures[1] else {
            Issue.record("got \(String(describing: peer.failures[1]))")
            return
        }
    }

    @Test func acceptsResponseOfMaximumSize() throws {
        var settings = PeerSettings()
        settings.frameBytes = 8192
        var peer = try ScriptedPeer.ready(settings)
        peer.submit(1)
        let request = try #require(peer.takeSent().first)
        peer.answer(request, Array(repeating: 7, count: 8192 - 5))
        #expect(peer.responses[1]?.body.count == 8192 - 5)
    }

    @Test func ignoresEventsOfEarlierConnection() throws {
        var peer = try ScriptedPeer.ready()
        let old = peer.current
        peer.submit(1)
        peer.breakOff("reset")
        peer.submit(2)
        peer.advanceToDeadline()
        let question = try peer.connect()
        peer.connections.closed(old, reason: "late", now: peer.now)
        peer.respondWithVersions(question, [.metadata: 0...13])
        #expect(peer.takeSent().count == 1)
    }

    @Test func everyRequestHasExactlyOneOutcome() {
        for seed in 0..<200 {
            var random = SplitMix64(seed: UInt64(seed))
            var peer = ScriptedPeer()
            var submitted: UInt64 = 0
            for _ in 0..<60 {
                switch Int.random(in: 0..<7, using: &random) {
                case 0, 1:
                    submitted += 1
                    peer.submit(submitted, timeoutMs: Int64.random(in: 1...500, using: &random))
                case 2: peer.refuse("refused")
                case 3: peer.connections.connected(peer.current, now: peer.now)
                case 4: peer.advance(ms: Int64.random(in: 1...300, using: &random))
                case 5:
                    for request in peer.takeSent() {
                        if request.key == .apiVersions {
                            peer.respondWithVersions(request, [.metadata: 0...13])
                        } else {
                            peer.answer(
                                request, ControllerlessMetadata.body(version: request.version))
                        }
                    }
                default: peer.receive([0, 0, 0, 1])
                }
                peer.carryOut()
            }
            peer.advance(ms: 1000)
            #expect(peer.outcomes == Array(1...max(1, submitted)).filter { $0 <= submitted })
        }
    }
}
