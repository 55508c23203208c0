/// A FIFO queue of waiting batches. With small batches it holds thousands, so appending, peeking
/// and removing the first take constant time.
struct BatchQueue: Sequence {
    /// The slots before `head` belong to removed batches and are `nil`.
    private var layouts: [ProducerBatch?] = []
    private var head = 0

    var count: Int { layouts.count - head }
    var isEmpty: Bool { count == 0 }
    var first: ProducerBatch? { isEmpty ? nil : layouts[head] }

    /// The batches at the end of the queue that have not been encoded (sealed) yet, oldest first.
    /// Batches are sealed in order.
    var unsealed: some Sequence<ProducerBatch> {
        let sealed = layouts[head...].lastIndex { $0?.isSealed ?? true }
        return layouts[(sealed.map { $0 + 1 } ?? head)...].lazy.compactMap(\.self)
    }

    func makeIterator() -> some IteratorProtocol<ProducerBatch> {
        layouts[head...].lazy.compactMap(\.self).makeIterator()
    }

    mutating func append(_ batch: ProducerBatch) { layouts.append(batch) }

    mutating func removeFirst() {
        layouts[head] = nil
        head += 1
        // Compact once half of the slots are empty, which amortizes to at most one move per batch.
        guard head * 2 >= layouts.count else { return }
        layouts.removeFirst(head)
        head = 0
    }

    mutating func remove(_ batch: ProducerBatch) {
        guard let place = layouts[head...].firstIndex(where: { $0 === batch }) else { return }
        layouts.remove(at: place)
    }
}
