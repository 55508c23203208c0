/// A FIFO queue of waiting batches. With small batches it holds thousands, so appending, peeking
/// and removing the first take constant time.
struct BatchLine: Sequence {
    /// The slots before `head` belong to removed batches and are `nil`.
    private var places: [ProducerBatch?] = []
    private var head = 0

    var count: Int { places.count - head }
    var isEmpty: Bool { count == 0 }
    var first: ProducerBatch? { isEmpty ? nil : places[head] }

    /// The trailing batches that are not sealed yet, oldest first. Batches are sealed in order.
    var unsealed: some Sequence<ProducerBatch> {
        let sealed = places[head...].lastIndex { $0?.isSealed ?? true }
        return places[(sealed.map { $0 + 1 } ?? head)...].lazy.compactMap(\.self)
    }

    func makeIterator() -> some IteratorProtocol<ProducerBatch> {
        places[head...].lazy.compactMap(\.self).makeIterator()
    }

    mutating func append(_ batch: ProducerBatch) { places.append(batch) }

    mutating func removeFirst() {
        places[head] = nil
        head += 1
        // Compact once half of the slots are empty, which amortizes to at most one move per batch.
        guard head * 2 >= places.count else { return }
        places.removeFirst(head)
        head = 0
    }

    mutating func remove(_ batch: ProducerBatch) {
        guard let place = places[head...].firstIndex(where: { $0 === batch }) else { return }
        places.remove(at: place)
    }
}
