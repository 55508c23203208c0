import KafkaProtocol
import KafkaWire

/// The replicas of a partition with their directories, and the sets to which they belong, as
/// arrays. `PartitionImage` describes the fields.
struct ReplicaArrays: Equatable, Sendable {
    var replicas: [Int32]
    var directories: [KafkaUUID]
    var isr: [Int32]
    var removing: [Int32] = []
    var adding: [Int32] = []
    var eligible: [Int32] = []
    var lastKnown: [Int32] = []
}

/// The compact form of `ReplicaArrays`, in which the image stores them.
///
/// A partition with at most three replicas and no reassignment needs no heap allocation. Equal
/// arrays always have the same form.
struct ReplicaLists: Equatable, Sendable {
    private final class Overflow: Equatable, Sendable {
        let arrays: ReplicaArrays

        init(_ arrays: ReplicaArrays) { self.arrays = arrays }

        static func == (a: Overflow, b: Overflow) -> Bool { a === b || a.arrays == b.arrays }
    }

    /// An ordered subset of the inline replicas. Each pair of bits, from the lowest, is a member's
    /// position plus one, and 0 ends the list.
    private typealias Selection = UInt8

    /// The maximum number of inline replicas.
    static let inlineCapacity = 3
    /// The broker id of an unused inline position.
    private static let unused = Int32.min

    private var directories = Triple(repeating: KafkaUUID.zero)
    /// The arrays if they do not fit inline, in which case all other fields are unused.
    private var overflow: Overflow?
    private var brokers = Triple(repeating: Self.unused)
    private var inSync: Selection = 0
    private var eligibleLeaders: Selection = 0
    private var lastKnownLeaders: Selection = 0

    /// - Precondition: There are as many directories as replicas.
    init(_ arrays: ReplicaArrays) {
        if arrays.replicas.count <= Self.inlineCapacity, !arrays.replicas.contains(Self.unused),
            arrays.removing.isEmpty, arrays.adding.isEmpty
        {
            for index in arrays.replicas.indices {
                brokers[index] = arrays.replicas[index]
                directories[index] = arrays.directories[index]
            }
            if select(isr: arrays.isr, eligible: arrays.eligible, lastKnown: arrays.lastKnown) {
                return
            }
            brokers = Triple(repeating: Self.unused)
            directories = Triple(repeating: .zero)
        }
        overflow = Overflow(arrays)
    }

    /// Applies a record that leaves the replicas and directories of an inline partition unchanged.
    ///
    /// - Returns: `false` for any other record, which then has no effect.
    mutating func applyInline(_ change: PartitionChangeRecord) -> Bool {
        guard overflow == nil, change.replicas == nil, change.directories == nil,
            change.removingReplicas == nil, change.addingReplicas == nil
        else { return false }
        return select(
            isr: change.isr, eligible: change.eligibleLeaderReplicas,
            lastKnown: change.lastKnownElr)
    }

    /// Sets the lists that are not `nil`, or none if one of them is not a subset of the replicas.
    private mutating func select(isr: [Int32]?, eligible: [Int32]?, lastKnown: [Int32]?) -> Bool {
        guard let isr = selection(of: isr, default: inSync),
            let eligible = selection(of: eligible, default: eligibleLeaders),
            let lastKnown = selection(of: lastKnown, default: lastKnownLeaders)
        else { return false }
        inSync = isr
        eligibleLeaders = eligible
        lastKnownLeaders = lastKnown
        return true
    }

    private func selection(of members: [Int32]?, default current: Selection) -> Selection? {
        guard let members else { return current }
        guard members.count <= Self.inlineCapacity else { return nil }
        var selection: Selection = 0
        for member in members.reversed() {
            guard let position = inlinePosition(of: member) else { return nil }
            selection = selection << 2 | Selection(position + 1)
        }
        return selection
    }

    private func inlinePosition(of broker: Int32) -> Int? {
        if broker == Self.unused { return nil }
        if broker == brokers.first { return 0 }
        if broker == brokers.second { return 1 }
        return broker == brokers.third ? 2 : nil
    }

    private func members(of selection: Selection) -> BrokerList {
        var list = BrokerList()
        var rest = selection
        while rest != 0 {
            list.append(brokers[Int(rest & 3) - 1])
            rest >>= 2
        }
        return list
    }

    /// Whether the lists are stored without a heap allocation.
    var isInline: Bool { overflow == nil }

    var replicas: BrokerList {
        if let overflow { return BrokerList(overflow.arrays.replicas) }
        var list = BrokerList()
        for index in 0..<Self.inlineCapacity where brokers[index] != Self.unused {
            list.append(brokers[index])
        }
        return list
    }
    var firstReplica: Int32? {
        brokers.first == Self.unused ? overflow?.arrays.replicas.first : brokers.first
    }
    var isr: BrokerList { overflow.map { BrokerList($0.arrays.isr) } ?? members(of: inSync) }
    var eligible: BrokerList {
        overflow.map { BrokerList($0.arrays.eligible) } ?? members(of: eligibleLeaders)
    }
    var lastKnown: BrokerList {
        overflow.map { BrokerList($0.arrays.lastKnown) } ?? members(of: lastKnownLeaders)
    }
    var removing: [Int32] { overflow?.arrays.removing ?? [] }
    var adding: [Int32] { overflow?.arrays.adding ?? [] }

    /// Returns the index of `broker` in `replicas`.
    func position(of broker: Int32) -> Int? {
        guard let overflow else { return inlinePosition(of: broker) }
        return overflow.arrays.replicas.firstIndex(of: broker)
    }

    /// Returns the directory of the replica at an index of `replicas`.
    func directory(at position: Int) -> KafkaUUID {
        overflow?.arrays.directories[position] ?? directories[position]
    }

    /// Returns whether both have the same replicas in the same order.
    func hasSameReplicas(as other: ReplicaLists) -> Bool {
        if isInline, other.isInline { return brokers == other.brokers }
        return replicas.elementsEqual(other.replicas)
    }

    /// The brokers that are replicas, in the ISR or in the ELR, possibly with repetitions. Apache
    /// Kafka can leave a removed replica in the ELR.
    var involved: BrokerList {
        guard let arrays = overflow?.arrays else { return replicas }
        return BrokerList(arrays.replicas + arrays.isr + arrays.eligible)
    }

    /// All lists as arrays, which are allocated on each access.
    var arrays: ReplicaArrays {
        if let overflow { return overflow.arrays }
        let list = replicas
        let inSync = isr
        let all = list.array
        return ReplicaArrays(
            replicas: all, directories: list.indices.map(directory(at:)),
            isr: inSync.elementsEqual(list) ? all : inSync.array, eligible: eligible.array,
            lastKnown: lastKnown.array)
    }
}

/// A list of broker ids that needs no heap allocation for up to three members.
struct BrokerList: RandomAccessCollection {
    private var inline = Triple<Int32>(repeating: 0)
    private var overflow: [Int32]?
    private(set) var endIndex = 0

    fileprivate init() {}

    fileprivate init(_ members: [Int32]) {
        overflow = members
        endIndex = members.count
    }

    fileprivate mutating func append(_ broker: Int32) {
        inline[endIndex] = broker
        endIndex += 1
    }

    var startIndex: Int { 0 }
    subscript(index: Int) -> Int32 { overflow?[index] ?? inline[index] }

    /// The members as an array.
    var array: [Int32] { overflow ?? (isEmpty ? [] : Array(self)) }
}

/// Three values that are stored inline and indexed from 0 to 2.
private struct Triple<Element: Equatable & Sendable>: Equatable, Sendable {
    var first: Element
    var second: Element
    var third: Element

    init(repeating element: Element) {
        first = element
        second = element
        third = element
    }

    subscript(index: Int) -> Element {
        get { index == 0 ? first : index == 1 ? second : third }
        set {
            switch index {
            case 0: first = newValue
            case 1: second = newValue
            default: third = newValue
            }
        }
    }
}
