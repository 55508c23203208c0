import KafkaProtocol

/// Collects the results of the parts of one request and merges them into its response.
final class ScatterGather<Part> {
    private var parts: [Part?]
    private var missing: Int
    private let merge: ([Part]) -> any KafkaMessage

    /// - Parameter merge: receives the parts in index order.
    init(count: Int, merge: @escaping ([Part]) -> any KafkaMessage) {
        parts = Array(repeating: nil, count: count)
        missing = count
        self.merge = merge
    }

    /// The merged response; `nil` while a part is missing.
    var response: (any KafkaMessage)? { missing == 0 ? merge(parts.compactMap { $0 }) : nil }

    /// Stores one partial result. Returns the merged response if it was the last one missing,
    /// otherwise `nil`. Call this once for each index.
    func add(_ part: Part, at index: Int) -> (any KafkaMessage)? {
        parts[index] = part
        missing -= 1
        return response
    }
}
