import KafkaWire

/// The partitions of a topic, in ascending order of their numbers.
///
/// They are stored in a radix tree, so that a change to a copy clones only 16 partitions and the
/// path to them, however large the topic is.
public struct PartitionList: Equatable, Sendable {
    /// The number of index bits that each level of the tree consumes.
    private static let bits = 4
    /// The number of partitions in a full leaf, and of children in a full branch.
    static let nodeSize = 1 << bits

    /// A leaf, which has no children, or a branch, which has no partitions. The `shift` of a node
    /// is the number of index bits that the levels below it consume.
    private struct Node: Equatable, Sendable {
        var partitions: [PartitionImage] = []
        var children: [Node] = []

        private static func slot(_ index: Int, _ shift: Int) -> Int {
            (index &>> shift) & (nodeSize - 1)
        }

        func leaf(at index: Int, shift: Int) -> [PartitionImage] {
            if shift == 0 { return partitions }
            return children[Self.slot(index, shift)].leaf(at: index, shift: shift - bits)
        }

        mutating func replace(
            at index: Int, shift: Int, with partition: PartitionImage
        ) -> PartitionImage {
            let slot = Self.slot(index, shift)
            if shift > 0 {
                return children[slot].replace(at: index, shift: shift - bits, with: partition)
            }
            let old = partitions[slot]
            partitions[slot] = partition
            return old
        }

        mutating func update(
            at index: Int, shift: Int, _ change: (inout PartitionImage) -> Bool
        ) -> Bool {
            let slot = Self.slot(index, shift)
            guard shift > 0 else { return change(&partitions[slot]) }
            return children[slot].update(at: index, shift: shift - bits, change)
        }

        mutating func append(_ partition: PartitionImage, at index: Int, shift: Int) {
            guard shift > 0 else {
                // The first leaf grows gradually, because most topics are small.
                if index > 0, partitions.isEmpty { partitions.reserveCapacity(nodeSize) }
                return partitions.append(partition)
            }
            let slot = Self.slot(index, shift)
            if slot == children.count { children.append(Node()) }
            children[slot].append(partition, at: index, shift: shift - bits)
        }
    }

    private var root = Node()
    public private(set) var count = 0
    /// Whether the numbers are not 0, 1, 2, …, which is never the case after a complete batch.
    private var hasGaps = false

    /// The shift of the root.
    private var shift: Int {
        guard count > Self.nodeSize else { return 0 }
        let highestBit = Int.bitWidth - 1 - (count - 1).leadingZeroBitCount
        return highestBit / Self.bits * Self.bits
    }

    /// Returns the index of the first partition whose number is `number` or greater.
    func position(of number: Int32) -> Int {
        guard hasGaps else { return Swift.min(Swift.max(Int(number), 0), count) }
        return indices.partitionPoint { self[$0].id < number }
    }

    /// Returns the partition with this number, or `nil`.
    func partition(_ number: Int32) -> PartitionImage? {
        let index = position(of: number)
        guard index < count else { return nil }
        let found = self[index]
        return found.id == number ? found : nil
    }

    /// Changes the partition with this number in place. Returns the result of `change`, or `false`
    /// if there is no such partition.
    mutating func update(_ number: Int32, _ change: (inout PartitionImage) -> Bool) -> Bool {
        let index = position(of: number)
        guard index < count else { return false }
        return root.update(at: index, shift: shift) { $0.id == number && change(&$0) }
    }

    /// Returns whether the partition with this number has a replica on `broker`, without copying
    /// the partition.
    func hasReplica(of number: Int32, on broker: Int32) -> Bool {
        let index = position(of: number)
        guard index < count else { return false }
        let leaf = leaf(at: index)
        let slot = index % Self.nodeSize
        return leaf[slot].id == number && leaf[slot].hasReplica(on: broker)
    }

    /// Adds a partition, or replaces the one with its number.
    ///
    /// - Returns: The replaced partition.
    @discardableResult
    mutating func put(_ partition: PartitionImage) -> PartitionImage? {
        let index = position(of: partition.id)
        if index < count, hasGaps ? self[index].id == partition.id : index == Int(partition.id) {
            return root.replace(at: index, shift: shift, with: partition)
        }
        var carried = partition
        for later in index..<count {
            carried = root.replace(at: later, shift: shift, with: carried)
        }
        let oldShift = shift
        count += 1
        if shift > oldShift { root = Node(children: [root]) }
        root.append(carried, at: count - 1, shift: shift)
        if hasGaps || Int(partition.id) != count - 1 {
            hasGaps = self[0].id != 0 || Int(carried.id) != count - 1
        }
        return nil
    }

    /// Returns the storage that holds the partition at `index` and its neighbors.
    func leaf(at index: Int) -> [PartitionImage] { root.leaf(at: index, shift: shift) }
}

extension PartitionList: RandomAccessCollection {
    /// Iterates over the partitions, descending the tree once for each leaf.
    public struct Iterator: IteratorProtocol {
        private let list: PartitionList
        private var leaf: [PartitionImage] = []
        private var index = 0

        fileprivate init(_ list: PartitionList) { self.list = list }

        public mutating func next() -> PartitionImage? {
            guard index < list.count else { return nil }
            let slot = index % PartitionList.nodeSize
            if slot == 0 { leaf = list.leaf(at: index) }
            index += 1
            return leaf[slot]
        }
    }

    public var startIndex: Int { 0 }
    public var endIndex: Int { count }

    public subscript(index: Int) -> PartitionImage {
        precondition(index >= 0 && index < count, "a partition index must be within the list")
        return leaf(at: index)[index % Self.nodeSize]
    }

    public func makeIterator() -> Iterator { Iterator(self) }
}

extension PartitionList: ExpressibleByArrayLiteral {
    public init(arrayLiteral partitions: PartitionImage...) {
        for partition in partitions { put(partition) }
    }
}
