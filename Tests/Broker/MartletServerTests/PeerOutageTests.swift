import KafkaWire
import Testing

@testable import ClusterPeers

/// Which failures of outgoing connections reach the log.
@Suite struct PeerOutageTests {
    private var outages = PeerOutages()

    private mutating func record(
        _ failure: String?, atMs now: Int64, lane: PeerLane = .control, port: UInt16 = 1
    ) -> PeerOutages.Notice? {
        outages.record(
            PeerContact(
                node: BrokerID(1), endpoint: PeerEndpoint(host: "a", port: port), lane: lane,
                failure: failure, nowMs: now))
    }

    @Test mutating func restartIsNotReported() {
        let notices = [
            record("refused", atMs: 0), record("refused", atMs: 2999), record(nil, atMs: 3000),
            record("refused", atMs: 3001),
        ]
        #expect(notices == [nil, nil, nil, nil])
    }

    @Test mutating func lastingFailureIsReportedOnceAMinuteUntilItEnds() {
        let reported = stride(from: Int64(0), to: 130_000, by: 500).filter {
            record("refused", atMs: $0) != nil
        }
        #expect(reported == [3000, 63_000, 123_000])
        #expect([record(nil, atMs: 130_000), record(nil, atMs: 130_001)] == [.recovered, nil])
    }

    @Test mutating func newCauseAndOtherAddressAreReportedSooner() {
        for port: UInt16 in [1, 2] { #expect(record("refused", atMs: 0, port: port) == nil) }
        for port: UInt16 in [1, 2] {
            #expect(record("refused", atMs: 3000, port: port) == .failing(forMs: 3000))
        }
        #expect(
            [record("untrusted", atMs: 7999), record("untrusted", atMs: 8000)] == [
                nil, .failing(forMs: 8000),
            ])
    }

    @Test mutating func responseOnAnotherLaneHidesNothing() {
        let notices = [
            record("no Vote", atMs: 0), record(nil, atMs: 1, lane: .quorumFetch),
            record("no Vote", atMs: 3000),
        ]
        #expect(notices == [nil, nil, .failing(forMs: 3000)])
    }

    @Test mutating func failuresFarApartAreNoOutage() {
        #expect([record("reset", atMs: 0), record("reset", atMs: 60_000)] == [nil, nil])
    }
}
