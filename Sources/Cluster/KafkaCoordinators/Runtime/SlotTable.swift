import KafkaText

/// The progress of a visit of all groups, transactional ids or share-partitions of one shard. It
/// stays valid while they change, but only for the machine with which it started.
public struct Sweep: Sendable {
    fileprivate var slot = 0
    /// Whether every entry has been visited.
    public fileprivate(set) var isFinished = false

    /// Creates a sweep that is before the first entry.
    public init() {}
}

/// A dictionary that can be visited in slices, in a deterministic order.
///
/// An entry keeps its slot until it is removed, so a `Sweep` visits every entry that exists from
/// its start to its end exactly once. A key that is added meanwhile may be missed, and one that is
/// removed and added again may be visited twice.
struct SlotTable<Key: Hashable, Value>: Sequence {
    typealias Element = (key: Key, value: Value)

    private var slotsByKey: [Key: Int] = [:]
    private var slots: [Element?] = []
    private var freeSlots: [Int] = []

    var count: Int { slotsByKey.count }
    var isEmpty: Bool { slotsByKey.isEmpty }

    /// The values, in the order of their slots.
    var values: some Sequence<Value> { lazy.map { $0.value } }

    /// The value of `key`. Assigning `nil` removes the entry. Mutates in place, without a copy.
    subscript(key: Key) -> Value? {
        get { slotsByKey[key].flatMap { slots[$0]?.value } }
        _modify {
            let slot = slotsByKey[key]
            var value = slot.flatMap { slots[$0].take()?.value }
            defer { store(value, of: key, at: slot) }
            yield &value
        }
    }

    private mutating func store(_ value: Value?, of key: Key, at slot: Int?) {
        switch (value, slot) {
        case (let value?, let slot?): slots[slot] = (key, value)
        case (let value?, nil):
            let slot = freeSlots.popLast() ?? slots.count
            if slot == slots.count { slots.append(nil) }
            slots[slot] = (key, value)
            slotsByKey[key] = slot
        case (nil, let slot?):
            slotsByKey[key] = nil
            freeSlots.append(slot)
            if slotsByKey.isEmpty { self = SlotTable() }
        case (nil, nil): break
        }
    }

    /// Returns the sweep's next entry, or `nil` if it has finished or the budget is spent. Each
    /// slot costs one unit.
    func next(_ sweep: inout Sweep, _ budget: inout WorkBudget) -> Element? {
        while sweep.slot < slots.count {
            guard !budget.isSpent else { return nil }
            budget.spend()
            sweep.slot += 1
            if let entry = slots[sweep.slot - 1] { return entry }
        }
        sweep.isFinished = true
        return nil
    }

    func makeIterator() -> some IteratorProtocol<Element> {
        slots.lazy.compactMap { $0 }.makeIterator()
    }
}

extension SlotTable where Key == UTF8Key {
    /// The value of an id, which is compared by its bytes.
    subscript(id: String) -> Value? {
        get { self[UTF8Key(id)] }
        _modify { yield &self[UTF8Key(id)] }
    }

    /// Returns the entries in the order of their ids' bytes.
    func sortedByKey() -> [(key: String, value: Value)] {
        sorted { $0.key < $1.key }.map { ($0.key.string, $0.value) }
    }
}
