import Builtin

/// Prefetches the first 128 bytes of an object into the CPU cache.
@usableFromInline func prefetch(_ object: ObjectIdentifier) { prefetch(UInt(bitPattern: object)) }

@usableFromInline func prefetch(_ address: UInt) {
    for line in 0..<2 as Range<UInt> {
        // The arguments mean: for writing, into all cache levels, as data.
        Builtin.int_prefetch_RawPointer(
            Builtin.inttoptr_Word((address &+ 64 * line)._builtinWordValue), (1 as Int32)._value,
            (3 as Int32)._value, (1 as Int32)._value)
    }
}

/// Prefetches the objects that a value references, such as a string's bytes, by treating each
/// plausible word as an address. A wrong guess is cheap, and the address is never dereferenced.
@inlinable @inline(__always) func prefetch<Value>(objectsOf value: inout Value) {
    unsafe withUnsafeBytes(of: &value) { bytes in
        for index in 0..<min(bytes.count / 8, 16) {
            let word = unsafe bytes.loadUnaligned(fromByteOffset: 8 * index, as: UInt.self)
            // Clear the highest byte, in which strings keep flags.
            let address = word & (.max >> 8)
            if address >> 44 != 0 { prefetch(address) }
        }
    }
}

/// The prefetch distance, in elements.
@inlinable var stepsAhead: Int { 8 }

/// Helpers for iterating over many uncached objects. Reference counting is atomic, so the CPU
/// stalls on each object in turn unless it was prefetched a few steps earlier.
extension Array {
    /// Prefetches the object of an element, if there is one at `index`.
    @inlinable @inline(__always) func prefetch(at index: Int, _ object: (Element) -> AnyObject) {
        if indices.contains(index) { StreamsCore.prefetch(ObjectIdentifier(object(self[index]))) }
    }

    /// Prefetches into the CPU cache for a loop that is at `index`: the object eight elements
    /// ahead, and the values of the object four ahead.
    @inlinable @inline(__always) func prefetch(
        after index: Int, _ object: (Element) -> some CacheEntry
    ) {
        prefetch(at: index + stepsAhead, object)
        if index + stepsAhead / 2 < count { object(self[index + stepsAhead / 2]).prefetchValues() }
    }

    /// Prefetches the array's memory at `index` into the CPU cache.
    @inlinable @inline(__always) func prefetch(element index: Int) {
        let first = unsafe withUnsafeBufferPointer { UInt(bitPattern: $0.baseAddress) }
        StreamsCore.prefetch(first + UInt(index * MemoryLayout<Element>.stride))
    }

    /// Removes all but the first `kept` elements, keeping the capacity.
    @inlinable @inline(__always) mutating func shorten(
        to kept: Int, prefetching object: (Element) -> AnyObject
    ) {
        while count > kept {
            prefetch(at: count - stepsAhead, object)
            removeLast()
        }
    }
}
