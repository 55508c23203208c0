/// An array that stores a single element without allocating. When there are many keys, most have
/// only one value.
@usableFromInline struct ShortArray<Element>: RandomAccessCollection, MutableCollection {
    /// The element of a single-element array. It is set only while `many` is empty.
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
        if isEmpty, index == 0 {
            one = element
            return
        }
        if let first = one.take() {
            many.reserveCapacity(2)
            many.append(first)
        }
        // Most insertions are at the end, where `append` is cheaper than `insert`.
        if index == many.count { many.append(element) } else { many.insert(element, at: index) }
    }

    @inlinable mutating func removeSubrange(_ range: Range<Int>) {
        if one != nil, range == 0..<1 { one = nil } else { many.removeSubrange(range) }
    }
}
