import BrokerMetrics
import KafkaRecords
import NIOHTTP1

/// A response of the admin listener, or the work that computes it.
enum AdminReply: Sendable {
    case immediate(AdminResponse)
    /// A health check that can block briefly.
    case probe(@Sendable () -> AdminResponse)
    /// Work that grows with the node's partitions, groups or clients, or that waits for such work.
    case scrape(@Sendable () -> AdminResponse)
}

/// A response of the admin listener.
struct AdminResponse: Sendable {
    enum Body: Sendable {
        case text(String)
        case metrics(MetricsBody)
    }

    let status: HTTPResponseStatus
    let contentType: String?
    let body: Body

    init(_ status: HTTPResponseStatus, contentType: String? = nil, body: Body = .text("")) {
        self.status = status
        self.contentType = contentType
        self.body = body
    }
}

/// Metrics that are rendered and compressed piece by piece, as the client reads them.
struct MetricsBody: Sendable {
    /// Whether the pieces form a gzip stream.
    let isCompressed: Bool
    private var text: MetricsText
    /// `nil` without compression, and after the last piece.
    private var gzip: GzipStream?

    init(_ text: MetricsText, isCompressed: Bool) {
        self.text = text
        self.isCompressed = isCompressed
        gzip = isCompressed ? GzipStream() : nil
    }

    /// Returns the next piece, or `nil` after the last one.
    ///
    /// - Throws: `failed` if memory allocation fails.
    mutating func next() throws(CompressionError) -> [UInt8]? {
        guard let piece = text.next() else { return gzip.take()?.end() }
        return try gzip?.compress(piece.span.bytes) ?? piece
    }
}
