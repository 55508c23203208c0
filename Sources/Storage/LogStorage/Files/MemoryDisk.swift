import KafkaWire

/// A file or directory of a `MemoryFileSystem`: its visible state, its durable state, and the
/// ordered changes between the two.
final class MemoryNode {
    enum Kind { case file, directory }
    /// An unsynced change to a file's contents.
    enum FileChange {
        case write([UInt8], at: Int)
        case truncate(to: Int)
    }
    /// An unsynced change to a directory's entries: the new node for each name.
    typealias NameChange = [(name: String, node: MemoryNode?)]

    let kind: Kind
    /// Whether the contents are absent from the simulated page cache.
    var isCold = false
    /// The positions that cannot be read, even after a write.
    var badBlock = 0..<0
    var modified: Int64 = 0
    /// A file's visible and durable contents.
    var bytes: [UInt8] = []
    var durableBytes: [UInt8] = []
    var changes: [FileChange] = []
    /// A directory's visible and durable entries.
    var names: [String: MemoryNode] = [:]
    var durableNames: [String: MemoryNode] = [:]
    var nameChanges: [NameChange] = []

    init(_ kind: Kind) { self.kind = kind }

    /// The size of a file, or of all files under a directory.
    var usedBytes: Int64 { names.values.reduce(Int64(bytes.count)) { $0 + $1.usedBytes } }

    func apply(_ change: FileChange) {
        Self.apply(change, to: &bytes)
        changes.append(change)
    }

    func apply(_ change: NameChange) {
        for (name, node) in change { names[name] = node }
        nameChanges.append(change)
    }

    static func apply(_ change: FileChange, to bytes: inout [UInt8]) {
        switch change {
        case .write(let new, let position):
            pad(&bytes, to: position)
            bytes.replaceSubrange(position..<min(position + new.count, bytes.count), with: new)
        case .truncate(let size):
            pad(&bytes, to: size)
            bytes.removeLast(bytes.count - size)
        }
    }

    fileprivate static func pad(_ bytes: inout [UInt8], to size: Int) {
        if bytes.count < size { bytes += [UInt8](repeating: 0, count: size - bytes.count) }
    }

    func sync() {
        // Replay the changes instead of sharing the array, which the next write would have to copy
        // in full.
        for change in changes { Self.apply(change, to: &durableBytes) }
        changes = []
    }

    func syncNames() {
        durableNames = names
        nameChanges = []
    }

    /// Returns this node's state after a power failure. `survival` decides which unsynced changes
    /// reached the disk.
    func afterPowerCut(
        _ survival: inout PowerCutSurvival, _ made: inout [ObjectIdentifier: MemoryNode]
    ) -> MemoryNode {
        if let known = made[ObjectIdentifier(self)] { return known }
        let left = MemoryNode(kind)
        made[ObjectIdentifier(self)] = left
        left.modified = modified
        left.badBlock = badBlock
        left.bytes = survival.bytes(of: self)
        left.durableBytes = left.bytes
        for (name, node) in survival.names(of: self).sorted(by: { $0.key < $1.key }) {
            left.names[name] = node.afterPowerCut(&survival, &made)
        }
        left.durableNames = left.names
        return left
    }
}

/// Decides which unsynced changes survive a power failure. A directory keeps a prefix of its
/// changes. Each write to a file is independently complete, lost, or torn at a 512-byte sector
/// boundary. With random choices, a torn write may still extend its file, which then ends in zeros.
struct PowerCutSurvival {
    enum Rule {
        /// No change survives.
        case nothing
        /// The generator makes each choice at random.
        case drawn(SplitMix64)
        /// The outcome of each unsynced change is listed, with its number of possible outcomes.
        /// Unlisted changes are lost.
        case listed([(chosen: Int, of: Int)])
        /// All unsynced changes survive, except those decided by the choice with this number: one
        /// file write, or one directory's changes.
        case allBut(Int?)
        /// Only one file write, or one directory's changes, survives: the one decided by the choice
        /// with this number.
        case only(Int)
    }
    private enum WriteOutcome { case lost, whole, torn(at: Int, extends: Bool) }

    private var rule: Rule
    /// The number of choices made so far, for the rules that count them.
    private(set) var choices = 0

    init(_ rule: Rule) { self.rule = rule }

    /// Advances to the next combination of listed choices, like an odometer. Returns false after
    /// the last.
    mutating func advance() -> Bool {
        guard case .listed(var listed) = rule else { return false }
        choices = 0
        while let last = listed.popLast() {
            if last.chosen + 1 < last.of {
                listed.append((last.chosen + 1, last.of))
                rule = .listed(listed)
                return true
            }
        }
        return false
    }

    mutating func names(of node: MemoryNode) -> [String: MemoryNode] {
        var names = node.durableNames
        for change in node.nameChanges.prefix(choose(node.nameChanges.count + 1)) {
            for (name, target) in change { names[name] = target }
        }
        return names
    }

    mutating func bytes(of node: MemoryNode) -> [UInt8] {
        var bytes = node.durableBytes
        for change in node.changes {
            switch (writeOutcome(of: change), change) {
            case (.lost, _): continue
            case (.torn(let end, let extends), .write(let new, let position)):
                MemoryNode.apply(.write(Array(new[..<end]), at: position), to: &bytes)
                if extends { MemoryNode.pad(&bytes, to: position + new.count) }
            default: MemoryNode.apply(change, to: &bytes)
            }
        }
        return bytes
    }

    private mutating func writeOutcome(of change: MemoryNode.FileChange) -> WriteOutcome {
        let tearPositions = Self.tearPositions(in: change)
        guard case .drawn = rule else {
            let writeOutcome = choose(tearPositions.count + 2)
            if writeOutcome == 0 { return .lost }
            return writeOutcome <= tearPositions.count
                ? .torn(at: tearPositions[writeOutcome - 1], extends: false) : .whole
        }
        let choice = choose(8)
        switch choice {
        case 0...1: return .lost
        // The sector that the tear falls into keeps its old bytes.
        case 2...3:
            return tearPositions.isEmpty
                ? .lost
                : .torn(at: tearPositions[choose(tearPositions.count)], extends: choice == 3)
        default: return .whole
        }
    }

    /// Returns the possible lengths of a write that is torn at a sector boundary.
    private static func tearPositions(in change: MemoryNode.FileChange) -> [Int] {
        guard case .write(let new, let position) = change else { return [] }
        let first = 512 - position % 512
        return Array(stride(from: first, to: new.count, by: 512))
    }

    /// Returns a choice in `0..<bound`, where 0 means that nothing survives and `bound - 1` that
    /// everything does.
    private mutating func choose(_ bound: Int) -> Int {
        if case .drawn(var generator) = rule {
            defer { rule = .drawn(generator) }
            return Int.random(in: 0..<bound, using: &generator)
        }
        guard bound > 1 else { return 0 }
        let number = choices
        choices += 1
        switch rule {
        case .nothing, .drawn: return 0
        case .allBut(let lost): return number == lost ? 0 : bound - 1
        case .only(let kept): return number == kept ? bound - 1 : 0
        case .listed(var listed):
            if number == listed.count {
                listed.append((0, bound))
                rule = .listed(listed)
            }
            return listed[number].chosen
        }
    }
}
