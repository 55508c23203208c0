/// An array that allocates nothing for its first element: where keys are many, most have only one.
@usableFromInline struct ShortArray<Element>: RandomAccessCollection, MutableCollection {
    /// Only while `many` has none.
    @usableFromInline var one: Element?
    @usableFromInline var many: [Element] = []

    @inlinable init() {}

    @inlinable var startIndex: Int { 0 }
    @inlinable var endIndex: Int { one == nil ? many.count : 1 }

    @inlinable subscript(index: Int) -> Element {
        get { (index == 0 ? one : nil) ?? many[index] }
        _modify {
            if index == 0, var element = one.take() {
                defer { one = element }
                yield &element
            } else {
                yield &many[index]
            }
        }
    }

    @inlinable mutating func insert(_ element: Element, at index: Int) {
        if isEmpty, index == 0 { return one = element }
        if let first = one.take() {
            many.reserveCapacity(2)
            many.append(first)
        }
        // Most come last, and `insert` costs more.
        if index == many.count { many.append(element) } else { many.insert(element, at: index) }
    }

    @inlinable mutating func removeSubrange(_ range: Range<Int>) {
        if one != nil, range == 0..<1 { one = nil } else { many.removeSubrange(range) }
    }
}
