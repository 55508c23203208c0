import BrokerMetrics
import Dispatch
import KafkaRecords
import ListeningSockets
import MartletHTTPClient
import NIOConcurrencyHelpers
import NIOCore
import NIOEmbedded
import NIOPosix
import Testing

@testable import MartletServer

/// Clients cannot lock out health checks and scrapes.
@Suite struct AdminListenerLimitTests {
    // MARK: Connections

    @Test(arguments: [(0, HTTPConnections.guaranteed), (40, 20), (10_000, 64)])
    func newConnectionReplacesTheLongestIdleOne(descriptors: Int, limit: Int) throws {
        let reports = NIOLockedValueBox<[Int]>([])
        let connections = HTTPConnections(
            maxConnections: AdminListener.maxConnections,
            budget: ConnectionBudget(baseline: 0) { descriptors }
        ) { count in reports.withLockedValue { $0.append(count) } }
        let channels = (0..<limit + 3).map { _ in EmbeddedChannel() }
        for channel in channels[..<limit] { #expect(connections.admit(channel) == nil) }
        connections.requestStarted(on: channels[0])
        connections.requestStarted(on: channels[2])
        connections.requestEnded(on: channels[2])
        _ = try channels[3].finish()
        #expect(connections.admit(channels[limit]) == nil)
        #expect(connections.admit(channels[limit + 1]) === channels[1])
        #expect(connections.admit(channels[limit + 2]) === channels[4])
        #expect(reports.withLockedValue { $0 } == [limit])
        for channel in channels { _ = try channel.finish(acceptAlreadyClosed: true) }
    }

    @Test func unfinishedRequestsCannotDisplaceNewConnections() throws {
        let limit = HTTPConnections.guaranteed
        let connections = HTTPConnections(budget: ConnectionBudget(baseline: 0) { 0 }) { _ in }
        let channels = (0..<limit * 2).map { _ in EmbeddedChannel() }
        for channel in channels[..<limit] {
            #expect(connections.admit(channel) == nil)
            connections.requestStarted(on: channel)
        }
        for index in 0...HTTPConnections.protectedIdle {
            #expect(connections.admit(channels[limit + index]) === channels[index])
        }
        #expect(connections.admit(channels[limit * 2 - 1]) === channels[limit])
        for channel in channels { _ = try channel.finish() }
    }

    // MARK: Scrapes

    private final class Scrape {}

    @Test func waitingScrapeReplacesOnlyOneThatWaitsForItsClient() throws {
        var queue = ScrapeQueue<Scrape>()
        let limit = ScrapeQueue<Scrape>.maxActive
        let scrapes = (0..<limit + 2).map { _ in Scrape() }
        let start = NIODeadline.uptimeNanoseconds(0)
        for (index, scrape) in scrapes.enumerated() {
            queue.add(scrape)
            let next = queue.next(now: start)
            #expect(next?.started === (index < limit ? scrape : nil) && next?.replaced == nil)
        }
        // Two writes that together take a second.
        queue.setWriting(true, scrapes[1], now: start)
        queue.setWriting(false, scrapes[1], now: start + .milliseconds(600))
        queue.setWriting(true, scrapes[1], now: start + .seconds(60))
        let early = queue.next(now: start + .milliseconds(60_399))
        let due = queue.next(now: start + .milliseconds(60_400))
        #expect(early == nil && due?.started === scrapes.last && due?.replaced === scrapes[1])
        queue.remove(scrapes[0])
        queue.add(scrapes[0])
        let last = queue.next(now: start + .seconds(61))
        #expect(last?.started === scrapes[limit] && last?.replaced == nil)
    }

    @Test func blockedScrapeDelaysNoHealthCheck() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let started = loop.makePromise(of: Void.self)
        let release = DispatchSemaphore(value: 0)
        let routes = NodeRoutes(
            metrics: { _, _ in
                started.succeed()
                release.wait()
                return []
            }, clientMetrics: { [] }, isServing: { true }, hasController: { true },
            isInSync: { true }, clusterID: "", isStalled: { false },
            readableSince: { _, _ in nil })
        let listener = try AdminListener(HTTPSettings(port: 0), respond: routes.reply) { _ in }
        func get(_ path: String) throws -> EventLoopFuture<[UInt8]> {
            let endpoint = try #require(HTTPEndpoint("http://127.0.0.1:\(listener.port)\(path)"))
            return HTTPCall("GET", endpoint).send(on: loop).flatMapThrowing {
                try $0.successfulBody()
            }
        }
        let scrape = try get("/metrics")
        try await started.futureResult.get()
        for path in ["/health", "/ready", "/ready?quorum", "/ready?in-sync"] {
            await #expect(throws: Never.self) { try await get(path).get() }
        }
        release.signal()
        _ = try await scrape.get()
        try listener.close()
    }

    // MARK: Compression

    @Test(arguments: [0, 20_000])
    func compressedBodyHasTheSameText(rows: Int) throws {
        var labels = LabelTable()
        for row in 0..<rows { labels.add([("topic", "topic-\(row)")]) }
        let family = MetricFamily(MetricName("size"), .gauge, "Size.", labels, Array(0..<rows))
        let text = MetricsText([family], .text, .strimzi)
        var body = MetricsBody(text, isCompressed: true)
        var bytes: [UInt8] = []
        while let piece = try body.next() {
            #expect(piece.count < MetricsText.pieceBytes / 2)
            bytes += piece
        }
        let expected = Array(text.joined())
        #expect(
            try Compression.decompress(bytes.span.bytes, from: .gzip, limit: 1 << 24) == expected)
        // The deflate data of the first member is the whole text.
        let deflated = Array(bytes.dropFirst(10).dropLast(8))
        #expect(try Compression.inflate(deflated.span.bytes, limit: 1 << 24) == expected)
    }

    @Test(arguments: [
        ("gzip", true), ("br, GZIP;q=0.5", true), ("*", true), ("", false), ("identity", false),
        ("gzip;q=0, *", false), ("gzip; q=0.5, identity", false), (";,", false),
    ])
    func negotiatesCompression(header: String, isAccepted: Bool) {
        #expect(HeaderPreferences(header).acceptsGzip == isAccepted)
    }
}
