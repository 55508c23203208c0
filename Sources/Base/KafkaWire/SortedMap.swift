/// An ordered dictionary whose copies are cheap to change: a B+ tree in which a write to a copy
/// clones only the nodes on the path to the key.
///
/// The metadata image is published to every event loop after each batch of records and then changed
/// again; a plain dictionary would be cloned whole each time. A node is removed once it is empty,
/// and is never merged with a sibling.
public struct SortedMap<Key: Comparable & Sendable, Value: Sendable>: Sendable {
    /// The maximum number of entries in a leaf, and of children in a branch.
    @inlinable static var maxNodeSize: Int { 16 }

    @usableFromInline var root = Node()
    @usableFromInline var size = 0

    /// The number of entries.
    @inlinable public var count: Int { size }

    @inlinable public init() {}

    /// The value of `key`; setting `nil` removes the entry.
    @inlinable public subscript(key: Key) -> Value? {
        get { root.value(of: key) }
        set {
            guard let newValue else { return remove(key) }
            guard root.set(newValue, of: key) else { return }
            size += 1
            guard let sibling = root.splitIfOverfull() else { return }
            root = Node(children: [Child(lowerBound: key, node: root), sibling])
        }
    }

    @inlinable mutating func remove(_ key: Key) {
        guard self[key] != nil else { return }
        root.remove(key)
        size -= 1
        while root.children.count == 1 { root = root.children[0].node }
    }

    /// Changes the value of `key` in place, without a copy if it is uniquely referenced.
    ///
    /// - Returns: The result of `change`, or `nil` if there is no such entry.
    @discardableResult
    @inlinable public mutating func update<Result, Failure: Error>(
        _ key: Key, _ change: (inout Value) throws(Failure) -> Result
    ) throws(Failure) -> Result? {
        try root.update(key, change)
    }

    /// All keys in ascending order, copied on each access.
    @inlinable public var sortedKeys: [Key] { map(\.key) }

    /// All values, in ascending order of their keys.
    @inlinable public var values: some Sequence<Value> { lazy.map { $0.value } }

    /// Returns the entries whose keys are `key` or greater, in ascending order.
    @inlinable public func entries(from key: Key) -> IteratorSequence<Iterator> {
        IteratorSequence(Iterator(root, from: key))
    }

    /// Passes the entries whose keys are `key` or greater to `body`, in ascending order, until it
    /// returns `false`. Unlike `entries(from:)`, it allocates no memory.
    @inlinable public func scan(from key: Key, while body: (Key, Value) -> Bool) {
        _ = root.scan(from: key, while: body)
    }
}

extension SortedMap {
    @usableFromInline struct Child: Sendable {
        /// No key of the node is smaller. The bound of a branch's first child is ignored.
        @usableFromInline let lowerBound: Key
        @usableFromInline var node: Node

        @inlinable init(lowerBound: Key, node: Node) {
            self.lowerBound = lowerBound
            self.node = node
        }
    }

    /// A leaf, which has no children, or a branch, which has no entries.
    @usableFromInline struct Node: Sendable {
        @usableFromInline var entries: [(key: Key, value: Value)]
        @usableFromInline var children: [Child]

        @inlinable init(entries: [(key: Key, value: Value)] = [], children: [Child] = []) {
            self.entries = entries
            self.children = children
        }

        /// Returns the index of the first entry whose key is `key` or greater.
        @inlinable func position(of key: Key) -> Int {
            entries.partitionPoint { $0.key < key }
        }

        /// Returns the index of the child that covers `key`.
        @inlinable func child(for key: Key) -> Int {
            (1..<children.count).partitionPoint { children[$0].lowerBound <= key } - 1
        }

        @inlinable func index(of key: Key) -> Int? {
            let index = position(of: key)
            return index < entries.count && entries[index].key == key ? index : nil
        }

        @inlinable func value(of key: Key) -> Value? {
            guard children.isEmpty else { return children[child(for: key)].node.value(of: key) }
            guard let index = index(of: key) else { return nil }
            return entries[index].value
        }

        /// Returns `false` if `body` has ended the scan.
        @inlinable func scan(from key: Key, while body: (Key, Value) -> Bool) -> Bool {
            guard children.isEmpty else {
                return (child(for: key)..<children.count).allSatisfy {
                    children[$0].node.scan(from: key, while: body)
                }
            }
            return (position(of: key)..<entries.count).allSatisfy {
                body(entries[$0].key, entries[$0].value)
            }
        }

        /// Sets the value of `key`, and returns whether the key is new.
        @inlinable mutating func set(_ value: Value, of key: Key) -> Bool {
            guard children.isEmpty else {
                let index = child(for: key)
                guard children[index].node.set(value, of: key) else { return false }
                if let sibling = children[index].node.splitIfOverfull() {
                    children.insert(sibling, at: index + 1)
                }
                return true
            }
            let index = position(of: key)
            if index < entries.count, entries[index].key == key {
                entries[index].value = value
                return false
            }
            entries.insert((key, value), at: index)
            return true
        }

        /// Moves the upper half of a node that has become too large to a new node.
        @inlinable mutating func splitIfOverfull() -> Child? {
            guard entries.count + children.count > SortedMap.maxNodeSize else { return nil }
            let half = SortedMap.maxNodeSize / 2
            if children.isEmpty {
                let upper = Node(entries: Array(entries[half...]))
                entries = Array(entries[..<half])
                return Child(lowerBound: upper.entries[0].key, node: upper)
            }
            let upper = Node(children: Array(children[half...]))
            children = Array(children[..<half])
            return Child(lowerBound: upper.children[0].lowerBound, node: upper)
        }

        @inlinable mutating func remove(_ key: Key) {
            guard !children.isEmpty else {
                if let index = index(of: key) { entries.remove(at: index) }
                return
            }
            let index = child(for: key)
            children[index].node.remove(key)
            if children[index].node.entries.isEmpty, children[index].node.children.isEmpty {
                children.remove(at: index)
            }
        }

        @inlinable mutating func update<Result, Failure: Error>(
            _ key: Key, _ change: (inout Value) throws(Failure) -> Result
        ) throws(Failure) -> Result? {
            guard children.isEmpty else {
                let index = child(for: key)
                return try children[index].node.update(key, change)
            }
            guard let index = index(of: key) else { return nil }
            return try change(&entries[index].value)
        }
    }
}

extension SortedMap: Sequence {
    /// Iterates over the entries in ascending order of their keys.
    public struct Iterator: IteratorProtocol {
        /// The subtrees that are still to be visited, the next one last.
        @usableFromInline var pending: [Node] = []
        /// The entries of the current leaf.
        @usableFromInline var leaf: [(key: Key, value: Value)] = []
        @usableFromInline var position = 0

        @inlinable init(_ root: Node, from key: Key?) { descend(root, to: key) }

        @inlinable mutating func descend(_ start: Node, to key: Key?) {
            var node = start
            while !node.children.isEmpty {
                let index = key.map(node.child(for:)) ?? 0
                for later in node.children[(index + 1)...].reversed() { pending.append(later.node) }
                node = node.children[index].node
            }
            leaf = node.entries
            position = key.map(node.position(of:)) ?? 0
        }

        @inlinable public mutating func next() -> (key: Key, value: Value)? {
            while position == leaf.count {
                guard let node = pending.popLast() else { return nil }
                descend(node, to: nil)
            }
            position += 1
            return leaf[position - 1]
        }
    }

    @inlinable public func makeIterator() -> Iterator { Iterator(root, from: nil) }

    @inlinable public var underestimatedCount: Int { count }
}

extension SortedMap: Equatable where Value: Equatable {
    @inlinable public static func == (a: SortedMap, b: SortedMap) -> Bool {
        a.count == b.count && a.elementsEqual(b) { $0.key == $1.key && $0.value == $1.value }
    }
}
