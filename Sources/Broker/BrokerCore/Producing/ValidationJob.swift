import LogStorage

/// Validates the next batches of one topic of a produce request, off the event loop (ADR 14).
final class ValidationJob: @unchecked Sendable {
    // Sendable: the loop does not touch the job between submitting it and its completion.

    /// The work that an event loop does itself for one read from a connection, roughly in ns.
    static let inlineBudget = 2 << 20
    /// The work and the number of batches after which a job ends. They limit the memory for
    /// recompressed batches, and let connections take turns.
    private static let maxWork = 8 << 20
    private static let maxBatches = 256

    let connection: ConnectionID
    /// The results of `run`, by position in the request. There is at least one.
    private(set) var results: [Int: Result<CheckedBatch, AppendError>] = [:]
    private var frame: [UInt8]
    private let batches: [(position: Int, range: Range<Int>)]
    private let rules: RecordCheck

    init(_ stored: StoredProduce, _ rules: RecordCheck) {
        let request = stored.request
        let progress = stored.progress
        let end = request.topics[progress.topic].partitions.upperBound
        batches = (progress.position..<min(end, progress.position + Self.maxBatches)).map {
            ($0, request.partitions[$0].records)
        }
        connection = stored.context.connection
        frame = stored.frame
        self.rules = rules
    }

    /// Validates batches until one is invalid or a limit is reached.
    func run() {
        // A remaining reference would make the loop copy the frame when it assigns offsets.
        let frame = exchange(&self.frame, with: [])
        // Bytes have no padding.
        let bytes = unsafe frame.span.bytes
        var total = 0
        for (position, range) in batches where total < Self.maxWork {
            do throws(AppendError) {
                let (checked, work) = try rules.check(bytes.extracting(range))
                results[position] = .success(checked)
                total += work
            } catch {
                results[position] = .failure(error)
                return
            }
        }
    }
}
