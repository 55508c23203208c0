import KafkaWire

/// The storage of a task as its states see it: each has a shelf of its own. What they change counts
/// once the commit is through, so that a commit that fails leaves nothing behind.
@usableFromInline final class TaskStorage {
    private let storage: any StateStorage
    /// What no read sees yet: it waits for a commit, or for `write`.
    var changes = StateChanges()
    private var backlog = Backlog()
    private var shelves: [String: StateShelf] = [:]
    /// The first failure: reads give nothing from then on, and `check` throws it.
    private(set) var failure: (any Error)?
    /// Bytes that the backlog and all states of the task together may keep in memory, about.
    var memory: Int

    /// A key that begins with two zeros is the storage's own: `n` and a state's name has the number
    /// that its keys begin with, `s` and that name the length of its segments, `p` and a
    /// changelog's name how far that was taken up. `k` and a state's name has the version of its
    /// key encoding, and `a` and a state's number is the prefix of its `KeyAliases`.
    private static func ownKey(_ kind: Unicode.Scalar, _ name: String) -> [UInt8] {
        [0, 0, UInt8(ascii: kind)] + Array(name.utf8)
    }

    /// Whether a key has how far a changelog was taken up.
    static func isPosition(_ key: [UInt8]) -> Bool { key.starts(with: ownKey("p", "")) }

    init(_ storage: any StateStorage, memory: Int) {
        self.storage = storage
        self.memory = memory
    }

    /// The part of a state.
    func shelf(of state: String) -> StateShelf {
        if let known = shelves[state] { return known }
        let shelf = StateShelf(
            state, self, prefix: constant("n", of: state, newNumber).bigEndianBytes)
        shelves[state] = shelf
        return shelf
    }

    /// Returns the shelf for the `KeyAliases` of a state.
    func aliasShelf(of state: String) -> StateShelf {
        let number = constant("n", of: state, newNumber)
        return StateShelf(state, self, prefix: Self.ownKey("a", "") + number.bigEndianBytes)
    }

    /// Empties a state whose keys were stored in another encoding, or an unknown one, because
    /// lookups would miss them. The task then restores it from its changelog.
    func discard(_ state: String, unlessKeyEncodingIs version: Int64) {
        let key = Self.ownKey("k", state)
        var stored: Int64?
        read(key) { stored = $0.integer(at: 0) }
        guard stored != version else { return }
        shelf(of: state).removeAll([])
        aliasShelf(of: state).removeAll([])
        var change = StateChanges()
        change.set(key, version.bigEndianBytes)
        attempt { try storage.write(change) }
    }

    /// A number of a state, which `make` gives the first time.
    func constant<Number: FixedWidthInteger & BitwiseCopyable>(
        _ kind: Unicode.Scalar, of state: String, _ make: () -> Number
    ) -> Number {
        let key = Self.ownKey(kind, state)
        var known: Number?
        read(key) { known = $0.integer(at: 0) }
        if let known { return known }
        let number = make()
        var change = StateChanges()
        change.set(key, number.bigEndianBytes)
        attempt { try storage.write(change) }
        return number
    }

    private func newNumber() -> UInt16 {
        var last: UInt16 = 0
        attempt {
            try storage.scan(from: [0, 0, UInt8(ascii: "n")]) { key, value in
                guard key.count > 2, key[2] == UInt8(ascii: "n") else { return false }
                last = max(last, value.integer(at: 0))
                return true
            }
        }
        return last + 1
    }

    private var memoryOfBacklog: Int { memory / 3 }
    var memoryOfEach: Int { (memory - memoryOfBacklog) / max(1, shelves.count) }
    var backlogSize: Int { backlog.size }

    // MARK: Reads

    /// For keys that have no suffix.
    func read(_ key: [UInt8], _ body: (Span<UInt8>) throws -> Void) {
        attempt {
            guard let index = backlog.last(of: key.span) else { return try storage.read(key, body) }
            try backlog.changes.withValue(at: index, body)
        }
    }

    /// Calls `body` with the entries whose keys are a stem and a suffix, in their order.
    func read(stem: [UInt8], _ body: (Span<UInt8>, Span<UInt8>) throws -> Void) {
        attempt {
            if backlog.last(of: stem.span) != nil { try writeBacklog() }
            try storage.scan(from: stem) { key, value in
                guard key.begins(with: stem) else { return false }
                try body(key, value)
                return true
            }
        }
    }

    func scan(from first: [UInt8], _ body: (Span<UInt8>, Span<UInt8>) throws -> Bool) {
        attempt {
            try writeBacklog()
            try storage.scan(from: first, body)
        }
    }

    func attempt(_ body: () throws -> Void) {
        guard failure == nil else { return }
        do { try body() } catch { failure = error }
    }

    /// - Throws: the first failure that there has been.
    func check() throws { if let failure { throw failure } }

    // MARK: Writes

    /// Whether the changes take as much memory as they should. The more there are, the fewer pages
    /// are written twice.
    var isFull: Bool { changes.size > max(1 << 20, memory / 4) }

    /// The changes count from now on.
    func commit() throws {
        try check()
        if backlog.size + changes.size > memoryOfBacklog { try writeBacklog() }
        guard changes.size <= memoryOfBacklog else { return try write() }
        backlog.add(changes)
        changes.removeAll()
    }

    /// Writes what has changed, committed or not.
    func write() throws {
        try check()
        try writeBacklog()
        // The task may have gone quiet, or have less memory now.
        backlog = Backlog()
        guard !changes.isEmpty else { return }
        try storage.write(changes)
        changes.removeAll()
    }

    /// Writes what was committed.
    func writeBacklog() throws {
        guard !backlog.changes.isEmpty else { return }
        try storage.write(backlog.changes)
        backlog.removeAll()
    }

    /// Writes what has changed if it is much. Nothing of it may wait for a commit.
    func writeIfFull() { if isFull { attempt { try write() } } }

    func remove(from first: [UInt8], to end: [UInt8]) {
        attempt {
            try writeBacklog()
            try storage.remove(from: first, to: end)
        }
    }

    /// How far a changelog was taken up; `nil` when never.
    func position(in changelog: String) -> Offset? {
        var position: Offset?
        read(Self.ownKey("p", changelog)) { position = Offset($0.integer(at: 0)) }
        return position
    }

    func set(position: Offset, in changelog: String) {
        changes.set(Self.ownKey("p", changelog), position.rawValue.bigEndianBytes)
    }

    /// A backlog that cannot be written is not lost: the changelogs have it.
    func close() {
        attempt(writeBacklog)
        storage.close()
    }
}
