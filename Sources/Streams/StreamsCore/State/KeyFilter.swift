/// Tells most keys that a part of a shelf does not have without a search: a Bloom filter that
/// grows, at two bytes a key. It is in memory only, so it serves parts that it has seen empty.
@usableFromInline struct KeyFilter {
    /// The bits of a key: four of one word, so that a layer costs one cache miss.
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
    /// Each is a power of two, and four times the one before. Keys go to the last.
    private var layers: [[UInt64]] = []
    /// Keys that are not in the layers yet: their words are being prefetched.
    private var arrivals: [Mark] = []
    /// Keys that the last layer has room for.
    private var room = 0
    /// Whether it has seen all keys; any may be there otherwise.
    private var isComplete: Bool
    /// Words of the next layer.
    private var words = 2048
    /// Keys that it has taken, about.
    @usableFromInline private(set) var count = 0
    /// Bytes of memory.
    @usableFromInline private(set) var size = 0

    /// - Parameters:
    ///   - isEmpty: whether the part has no keys now.
    ///   - expected: keys that the first layer has room for, at least.
    @usableFromInline init(isEmpty: Bool, expecting expected: Int = 0) {
        isComplete = isEmpty
        while words * Self.keysOfWord < expected { words *= 2 }
    }

    @usableFromInline func mayHave(_ mark: Mark) -> Bool {
        !isComplete || layersHave(mark) || arrivals.contains(mark)
    }

    /// Prefetches the words that `mayHave` would read.
    @usableFromInline func prefetch(_ mark: Mark) {
        for index in layers.indices {
            layers[index].prefetch(element: mark.word & (layers[index].count - 1))
        }
    }

    private func layersHave(_ mark: Mark) -> Bool {
        for index in layers.indices {
            let word = layers[index][mark.word & (layers[index].count - 1)]
            if word & mark.bits == mark.bits { return true }
        }
        return false
    }

    /// - Parameter memory: bytes beyond which it gives up.
    @usableFromInline mutating func insert(_ key: Span<UInt8>, memory: @autoclosure () -> Int) {
        guard isComplete else { return }
        let mark = Mark(key)
        prefetch(mark)
        arrivals.append(mark)
        if arrivals.count == 2 * stepsAhead { trim(to: memory()) }
    }

    /// Takes in the arrivals; gives up if it would need more than so many bytes.
    @usableFromInline mutating func trim(to memory: Int) {
        guard size <= memory else { return self = KeyFilter(isEmpty: false) }
        while let mark = arrivals.popLast() {
            if layersHave(mark) { continue }
            if room == 0 {
                guard size + 8 * words <= memory else { return self = KeyFilter(isEmpty: false) }
                layers.append([UInt64](repeating: 0, count: words))
                (room, size, words) = (words * Self.keysOfWord, size + 8 * words, 4 * words)
            }
            let last = layers.count - 1
            layers[last][mark.word & (layers[last].count - 1)] |= mark.bits
            (room, count) = (room - 1, count + 1)
        }
    }
}
