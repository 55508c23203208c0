import KafkaWire
import LogStorage

/// Finds a record by its timestamp in a partition's remote segments.
package final class RemoteOffsetSearch {
    /// Receives the record, or `nil` if there is none.
    package typealias Then = (Result<TimestampedOffset?, StoreError>) -> Void

    private unowned let reader: RemoteReader
    private let id: ReaderID
    private let request: RemoteRequest
    private let decompressionLimit: Int
    private let then: Then
    /// The segments that may still contain the record, ascending.
    private var candidates: ArraySlice<RemoteSegment> = []

    /// Prepares a search in `request.offsets`. As with `RemoteReader.read`, `then` may not run
    /// after the request's deadline.
    ///
    /// - Parameters:
    ///   - id: a reader that nothing else uses.
    ///   - decompressionLimit: the maximum size of a decompressed batch in bytes.
    package init(
        _ request: RemoteRequest, as id: ReaderID, with reader: RemoteReader,
        decompressionLimit: Int, then: @escaping Then
    ) {
        self.reader = reader
        self.id = id
        self.request = request
        self.decompressionLimit = decompressionLimit
        self.then = then
    }

    /// Finds the first record whose timestamp is at least `timestamp` or, with `largest`, the first
    /// of those records with the largest timestamp.
    package func find(notBefore timestamp: Int64, largest: Bool) {
        candidates =
            request.catalog.segments.filter {
                $0.maxTimestamp >= timestamp && $0.used.overlaps(request.offsets)
            }[...]
        if largest { findLargest(timestamp, best: nil) } else { findFirst(timestamp) }
    }

    private func findFirst(_ timestamp: Int64) {
        guard let segment = candidates.popFirst() else { return finish(.success(nil)) }
        scan(segment.used, notBefore: timestamp, largest: false) { [self] found in
            if let found { finish(.success(found)) } else { findFirst(timestamp) }
        }
    }

    private func findLargest(_ floor: Int64, best: TimestampedOffset?) {
        let next = candidates.indices.max {
            candidates[$0].maxTimestamp < candidates[$1].maxTimestamp
        }
        guard let next, candidates[next].maxTimestamp >= best?.timestamp ?? floor else {
            return finish(.success(best))
        }
        let segment = candidates.remove(at: next)
        if let best, best.timestamp == segment.maxTimestamp, best.offset < segment.used.lowerBound {
            return finish(.success(best))
        }
        let proceed = { [self] (found: TimestampedOffset?) in
            findLargest(floor, best: Self.later(best, found))
        }
        scan(segment.used, notBefore: segment.maxTimestamp, largest: false) { [self] found in
            guard found == nil else { return proceed(found) }
            // The segment's largest timestamp belongs to a record that is deleted or not in use.
            scan(segment.used, notBefore: best?.timestamp ?? floor, largest: true, then: proceed)
        }
    }

    /// Returns the record with the larger timestamp or, if they are equal, the lower offset.
    private static func later(_ a: TimestampedOffset?, _ b: TimestampedOffset?)
        -> TimestampedOffset?
    {
        guard let a, let b else { return a ?? b }
        return (a.timestamp, b.offset) >= (b.timestamp, a.offset) ? a : b
    }

    /// Searches `offsets` of one segment block by block. A failure ends the whole search.
    private func scan(
        _ offsets: Range<Offset>, notBefore timestamp: Int64, largest: Bool,
        best: TimestampedOffset? = nil, then next: @escaping (TimestampedOffset?) -> Void
    ) {
        let offsets = offsets.clamped(to: request.offsets)
        var step = request
        step.offsets = offsets
        step.notBefore = timestamp
        reader.read(step, as: id) { [self] result in
            let search: @Sendable () -> Result<(TimestampedOffset?, end: Offset), StoreError> = {
                [decompressionLimit] in
                result.tryMap { records throws(StoreError) in
                    let found = try records.block?.record(
                        in: offsets, notBefore: timestamp, largest: largest,
                        limit: decompressionLimit)
                    return (found, end: records.offsets.upperBound)
                }
            }
            reader.scheduler.inBackground(search) { [self] searched in
                switch searched {
                case .failure(let error):
                    if let block = try? result.get().block { reader.discard(block) }
                    finish(.failure(error))
                case .success(let (found, end)):
                    let best = Self.later(best, found)
                    guard largest || best == nil, end < offsets.upperBound else {
                        return next(best)
                    }
                    scan(
                        end..<offsets.upperBound, notBefore: timestamp, largest: largest,
                        best: best, then: next)
                }
            }
        }
    }

    private func finish(_ result: Result<TimestampedOffset?, StoreError>) {
        reader.close(id)
        then(result)
    }
}
