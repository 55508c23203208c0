import BrokerMetrics
import KafkaText

/// What one event loop tells of itself, once a second.
public struct LoopReport: Sendable {
    /// Who is connected: by listener, and by what the clients say they are.
    struct ClientKind: Hashable, Comparable {
        var listener: String
        @ComparedByBytes var software: String
        @ComparedByBytes var version: String

        static func < (a: Self, b: Self) -> Bool {
            (a.listener, UTF8Key(a.software), UTF8Key(a.version)) < (
                b.listener, UTF8Key(b.software), UTF8Key(b.version)
            )
        }
    }

    /// The loop's number.
    public let index: Int32
    let metrics: LoopMetrics
    let traffic: Traffic
    var connections: [ClientKind: Int] = [:]
    var fetchSessions = 0
    var evictedFetchSessions = 0
    /// The records that the replica lacks which is furthest behind its leader.
    var replicaLag: Int64 = 0
    /// Requests that wait, by what for.
    var delayedProduces = 0
    var delayedFetches = 0
    var delayedOthers = 0
    /// The share of the last seconds in which the loop had nothing to do, 0 to 1; the shell knows.
    public var idleRatio = 1.0
}

extension BrokerLoop {
    /// Whether requests that are timed have begun to wait since the clock was read.
    var hasParked: Bool { !parked.isEmpty }

    /// Whether the clock is to be read before the next request of a read.
    public var wantsInstant: Bool { hasParked || meter.wantsInstant || charge != nil }

    /// Whether `worked` is due, and `sent` where there is something to send.
    public var isTiming: Bool { hasParked || meter.isWaiting || charge != nil }

    /// The work on the last request has ended; answers may be about to leave.
    ///
    /// - Parameter now: monotonic, in ns.
    public func worked(until now: Int64) {
        meter.read(now: now)
        if charge != nil { endCharge(now) }
        while let request = parked.popLast() {
            if request.context.times.parked == 0 { request.context.times.parked = now }
        }
    }

    /// Sockets have taken the answers that were handed to them.
    ///
    /// - Parameter now: monotonic, in ns.
    public func sent(now: Int64) { meter.sent(now: now) }

    /// What there is to tell of this loop.
    ///
    /// - Parameter now: monotonic, in ns.
    public func report(now: Int64) -> LoopReport {
        meter.turn(now: now)
        var report = LoopReport(index: index, metrics: meter.metrics, traffic: traffic)
        report.fetchSessions = sessions.count
        report.evictedFetchSessions = sessions.evictions
        report.replicaLag = fetchers.values.map(\.lag).max() ?? 0
        report.connections = connections.kinds
        for request in pending.values {
            switch request.kind {
            case .produce: report.delayedProduces += 1
            case .fetch: report.delayedFetches += 1
            case .elsewhere, .part: report.delayedOthers += 1
            }
        }
        return report
    }
}
