/// An item in a heap, ordered by time and then by bytes. With a serialized key as the bytes, the
/// order is that of Kafka Streams' buffers, and does not change with a restart.
@usableFromInline struct Scheduled<Item>: Comparable {
    @usableFromInline let item: Item
    @usableFromInline let time: Int64
    @usableFromInline let order: [UInt8]

    @inlinable init(_ item: Item, at time: Int64, order: [UInt8]) {
        self.item = item
        self.time = time
        self.order = order
    }

    @inlinable static func == (a: Scheduled, b: Scheduled) -> Bool {
        a.time == b.time && a.order == b.order
    }

    @inlinable static func < (a: Scheduled, b: Scheduled) -> Bool {
        a.time == b.time ? a.order.lexicographicallyPrecedes(b.order) : a.time < b.time
    }
}
