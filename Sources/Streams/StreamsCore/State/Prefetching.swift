import Builtin

/// Has the processor begin to load the first 128 bytes of an object.
@usableFromInline func prefetch(_ object: ObjectIdentifier) { prefetch(UInt(bitPattern: object)) }

@usableFromInline func prefetch(_ address: UInt) {
    for line in 0..<2 as Range<UInt> {
        // To be written, into all caches, as data.
        Builtin.int_prefetch_RawPointer(
            Builtin.inttoptr_Word((address &+ 64 * line)._builtinWordValue), (1 as Int32)._value,
            (3 as Int32)._value, (1 as Int32)._value)
    }
}

/// Prefetches the objects of a value, such as the bytes of a string: each word of it that could be
/// an address. A wrong guess costs little, and nothing is read there.
@inlinable @inline(__always) func prefetch<Value>(objectsOf value: inout Value) {
    unsafe withUnsafeBytes(of: &value) { bytes in
        for index in 0..<min(bytes.count / 8, 16) {
            let word = unsafe bytes.loadUnaligned(fromByteOffset: 8 * index, as: UInt.self)
            // Strings have flags in the highest byte.
            let address = word & (.max >> 8)
            if address >> 44 != 0 { prefetch(address) }
        }
    }
}

/// How long before its use an object is prefetched.
@inlinable var stepsAhead: Int { 8 }

/// Walks over many objects that are in no cache. To count a reference is atomic, so the processor
/// waits for each of them by itself, unless it was told of it some steps before.
extension Array {
    /// Prefetches the object of an element, if there is one at `index`.
    @inlinable @inline(__always) func prefetch(at index: Int, _ object: (Element) -> AnyObject) {
        if indices.contains(index) { StreamsCore.prefetch(ObjectIdentifier(object(self[index]))) }
    }

    /// Prefetches what a walk that is at `index` comes to: first an object, later its values.
    @inlinable @inline(__always) func prefetch(
        after index: Int, _ object: (Element) -> some KeyedObject
    ) {
        prefetch(at: index + stepsAhead, object)
        if index + stepsAhead / 2 < count { object(self[index + stepsAhead / 2]).prefetchValues() }
    }

    /// Prefetches an element itself.
    @inlinable @inline(__always) func prefetch(element index: Int) {
        let first = unsafe withUnsafeBufferPointer { UInt(bitPattern: $0.baseAddress) }
        StreamsCore.prefetch(first + UInt(index * MemoryLayout<Element>.stride))
    }

    /// Removes all but so many elements, and keeps the capacity.
    @inlinable @inline(__always) mutating func shorten(
        to kept: Int, prefetching object: (Element) -> AnyObject
    ) {
        while count > kept {
            prefetch(at: count - stepsAhead, object)
            removeLast()
        }
    }
}
