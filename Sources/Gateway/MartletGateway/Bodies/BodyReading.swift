import Hummingbird
import NIOCore
import RESTCore

/// The size limits for a route's request body.
struct BodyLimits: Sendable {
    /// The maximum number of JSON values in a body of the REST API or the registry.
    static let defaultMaxValues = 250_000

    /// The maximum size in bytes.
    var maxBytes: Int
    /// The maximum number of JSON values. Nil for a body with records, whose keys and values are
    /// copied without being parsed into a tree.
    var maxValues: Int? = defaultMaxValues
}

/// Estimates of the memory that a request needs, in bytes.
enum MemoryCost {
    /// The memory per byte of a body that is being received: its buffer doubles as it grows.
    static let perBufferedByte = 2
    /// The memory per byte of a body that is being processed: the buffer, and two copies of its
    /// data.
    static let perProcessedByte = 4
    /// The memory in bytes per value of a parsed JSON tree.
    static let perValue = 128
    /// The memory overhead in bytes per produced record, in the request, the producer and the
    /// response.
    static let perRecord = 512
}

extension Request {
    /// Reads the whole body, and reserves the memory that parsing and serving it needs.
    ///
    /// - Throws: 413 for a body beyond `limits`; 408 if it stalls; 503 if the memory does not
    ///   become available.
    func readBody(
        _ limits: BodyLimits, reserving memory: MemoryBudget.Reservation
    ) async throws(RESTError) -> [UInt8] {
        let bytes = try await collect(upTo: limits.maxBytes, memory)
        var cost = bytes.count * MemoryCost.perProcessedByte
        if let limit = limits.maxValues {
            let count = JSONValueCount.count(in: bytes)
            guard count <= limit else {
                throw .tooManyValues("The request body", count: count, limit: limit)
            }
            cost += count * MemoryCost.perValue
        } else {
            // Count opening braces as an upper bound on the records, each of which is a JSON
            // object.
            let objects = bytes.count { $0 == UInt8(ascii: "{") }
            cost += min(objects, ProduceBody.maxRecords) * MemoryCost.perRecord
        }
        try await memory.grow(to: cost)
        return bytes
    }

    private func collect(
        upTo limit: Int, _ memory: MemoryBudget.Reservation
    ) async throws(RESTError) -> [UInt8] {
        var tooLarge: RESTError {
            RESTError(413, "The request body is incomplete or larger than \(limit) bytes")
        }
        if let length = headers[.contentLength].flatMap({ Int($0) }), length > limit {
            throw tooLarge
        }
        var bytes: [UInt8] = []
        do {
            let chunks = BodyChunks(body)
            while let chunk = try await chunks.next(holding: memory) {
                let size = bytes.count + chunk.readableBytes
                guard size <= limit else { throw tooLarge }
                try await memory.grow(to: size * MemoryCost.perBufferedByte)
                bytes += chunk.readableBytesView
            }
        } catch { throw error as? RESTError ?? tooLarge }
        return bytes
    }
}
