import BrokerMetrics
import KafkaReplication
import KafkaText
import KafkaWire

/// The metrics that one event loop reports for a scrape.
public struct LoopReport: Sendable {
    /// A category of connections: the listener and the client's self-reported software.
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

    /// The index of the event loop among the node's loops.
    public let index: Int32
    let metrics: LoopMetrics
    let traffic: Traffic
    var connections: [ClientKind: Int] = [:]
    var fetchSessions = 0
    var evictedFetchSessions = 0
    var shareCounters = LoopShares.Counters()
    /// The lag, in records, of the replica that is furthest behind its leader.
    var replicaLag: Int64 = 0
    /// The leaders from which replication fails, with the reason.
    var fetchFailures: [Int32: String] = [:]
    /// The number of delayed requests, by kind.
    var delayedProduces = 0
    var delayedFetches = 0
    var delayedOthers = 0
    /// The committed writes of share state, and their total latency in ns.
    var shareWrites = 0
    var shareWriteNs: Int64 = 0
    /// The fraction of the last few seconds in which the loop was idle, 0 to 1. Set by the shell.
    public var idleRatio = 1.0
}

extension BrokerLoop {
    /// Whether the caller must read the clock again before it passes in the next request from the
    /// same socket read, because latency metrics or a request time quota need the current time.
    public var needsClockReading: Bool {
        delayed.needsClockReading || meter.needsClockReading || quotas.isCharging
    }

    /// Whether a request is being timed for latency metrics or a quota. If so, the caller must
    /// report the end of processing (`worked`) and of any socket writes (`sent`).
    public var isTiming: Bool { delayed.needsClockReading || meter.isWaiting || quotas.isCharging }

    /// Records that work on the last request has ended; responses may be about to be sent.
    ///
    /// - Parameter now: monotonic, in ns.
    public func worked(until now: Int64) {
        meter.read(now: now)
        if quotas.isCharging { quotas.stopCharging(now: now) }
        delayed.recordWaitStart(now)
    }

    /// Records the end of the attempt to write the pending responses to their sockets, for latency
    /// metrics. Bytes that a socket did not accept may still be queued.
    ///
    /// - Parameter now: monotonic, in ns.
    public func sent(now: Int64) { meter.sent(now: now) }

    /// Returns the client that sent a connection's latest request; `nil` once it is closed.
    public func client(of connection: ConnectionID) -> ClientName? {
        connections[connection].map {
            ClientName(principal: $0.requester.principal, clientID: $0.clientID)
        }
    }

    /// Returns the request that waits under `ticket`; `nil` if the ticket is not a request's.
    public func request(waitingUnder ticket: WaitTicket) -> RequestContext? {
        delayed[ticket]?.context
    }

    /// Returns this loop's current report.
    ///
    /// - Parameter now: monotonic, in ns.
    public func report(now: Int64) -> LoopReport {
        meter.turn(now: now)
        var report = LoopReport(index: index, metrics: meter.metrics, traffic: traffic.total)
        fetchSessions.count(into: &report)
        report.shareCounters = shares.counters
        report.replicaLag = fetchers.maxLag
        report.fetchFailures = fetchers.failures
        report.connections = connections.kinds
        delayed.count(into: &report)
        report.shareWrites = sharePersister.writes
        report.shareWriteNs = sharePersister.writeNs
        return report
    }
}

extension RequestContext {
    /// The client that sent the request.
    public var client: ClientName { ClientName(principal: requester.principal, clientID: clientID) }
}
