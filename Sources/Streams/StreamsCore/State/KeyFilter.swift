/// A growing Bloom filter, at two bytes per key, that avoids disk reads for most absent keys of a
/// store or time segment. It is not persisted, so it only works if that store or segment was empty
/// when the filter was created.
@usableFromInline struct KeyFilter {
    /// The four Bloom filter bits of a key. They are in one word, so that checking a layer of the
    /// filter costs one cache miss.
    @usableFromInline struct Mark: Equatable {
        fileprivate let word: Int
        fileprivate let bits: UInt64

        @usableFromInline init(_ key: Span<UInt8>) {
            let hash = Murmur3(of: key)
            word = Int(truncatingIfNeeded: hash.high)
            bits = (0..<4).reduce(0) { $0 | 1 &<< (hash.low &>> (6 * $1)) }
        }
    }

    private static let keysOfWord = 4
    /// The Bloom filter's bit arrays. Each one's size is a power of two and four times the previous
    /// one. Keys are added to the last.
    private var layers: [[UInt64]] = []
    /// Keys that are not in the Bloom filter's bit arrays yet, because their words are being
    /// prefetched.
    private var arrivals: [Mark] = []
    /// The remaining capacity of the last layer, in keys.
    private var room = 0
    /// Whether the filter has seen all keys. If not, any key may be present.
    private var isComplete: Bool
    /// The size of the next layer in words.
    private var words = 2048
    /// The approximate number of keys inserted.
    @usableFromInline private(set) var count = 0
    /// The memory use in bytes.
    @usableFromInline private(set) var size = 0

    /// - Parameters:
    ///   - isEmpty: whether the store or time segment currently has no keys.
    ///   - expected: the minimum capacity of the first layer, in keys.
    @usableFromInline init(isEmpty: Bool, expecting expected: Int = 0) {
        isComplete = isEmpty
        while words * Self.keysOfWord < expected { words *= 2 }
    }

    @usableFromInline func mayHave(_ mark: Mark) -> Bool {
        !isComplete || anyLayerContains(mark) || arrivals.contains(mark)
    }

    /// Prefetches the Bloom filter's words for a key into the CPU cache.
    @usableFromInline func prefetch(_ mark: Mark) {
        for index in layers.indices {
            layers[index].prefetch(element: mark.word & (layers[index].count - 1))
        }
    }

    private func anyLayerContains(_ mark: Mark) -> Bool {
        for index in layers.indices {
            let word = layers[index][mark.word & (layers[index].count - 1)]
            if word & mark.bits == mark.bits { return true }
        }
        return false
    }

    /// - Parameter memory: the size in bytes above which the filter disables itself.
    @usableFromInline mutating func insert(_ key: Span<UInt8>, memory: @autoclosure () -> Int) {
        guard isComplete else { return }
        let mark = Mark(key)
        prefetch(mark)
        arrivals.append(mark)
        if arrivals.count == 2 * stepsAhead { trim(to: memory()) }
    }

    /// Adds the pending keys to the layers. Disables the filter if it would exceed `memory` bytes.
    @usableFromInline mutating func trim(to memory: Int) {
        guard size <= memory else {
            self = KeyFilter(isEmpty: false)
            return
        }
        while let mark = arrivals.popLast() {
            if anyLayerContains(mark) { continue }
            if room == 0 {
                guard size + 8 * words <= memory else {
                    self = KeyFilter(isEmpty: false)
                    return
                }
                layers.append([UInt64](repeating: 0, count: words))
                room = words * Self.keysOfWord
                size = size + 8 * words
                words = 4 * words
            }
            let last = layers.count - 1
            layers[last][mark.word & (layers[last].count - 1)] |= mark.bits
            room -= 1
            count += 1
        }
    }
}
