extension Array {
    /// Stably sorts a range by integer keys. A long range takes one pass per byte in which the keys
    /// differ.
    @inline(__always) mutating func sort(_ range: Range<Int>, by number: (Element) -> UInt64) {
        guard range.count > 128 else { return self[range].sort { number($0) < number($1) } }
        let first = number(self[range.lowerBound])
        let differing = self[range].reduce(0) { $0 | (number($1) ^ first) }
        guard differing != 0 else { return }
        var from = Array(self[range])
        var to = Array(self[range])
        for shift in stride(from: 0 as UInt64, to: 64, by: 8) where differing &>> shift & 0xFF != 0
        {
            var starts = [Int](repeating: 0, count: 257)
            for element in from { starts[Int(number(element) &>> shift & 0xFF) + 1] += 1 }
            for byte in 1..<256 { starts[byte] += starts[byte - 1] }
            for element in from {
                let byte = Int(number(element) &>> shift & 0xFF)
                to[starts[byte]] = element
                starts[byte] += 1
            }
            swap(&from, &to)
        }
        replaceSubrange(range, with: from)
    }
}
