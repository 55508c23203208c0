import CMartletLMDB
import Foundation
import StreamsCore

/// Stores a task's state in an LMDB database.
///
/// Nothing is synced before `close`. After `kill -9`, the page cache still holds all writes in
/// order, and `DirectoryLock` handles power failures.
final class LMDBStorage: StateStorage {
    /// LMDB's limit on the size of a key.
    static let maxKeyBytes = 511
    /// The initial file size and the minimum growth, in bytes.
    private static let firstSize = 4 << 20

    private let directory: String
    private let use: DirectoryLock
    private var environment: OpaquePointer?
    private var database: MDB_dbi = 0
    /// The read transaction, a snapshot as of its last renewal. It is reset before each write so
    /// that old pages can be reused.
    private var reader: OpaquePointer?
    private var isReading = false
    private var size = 0

    init(_ directory: String, _ use: DirectoryLock) throws {
        self.directory = directory
        self.use = use
        let flags = UInt32(
            MDB_NOSYNC | MDB_WRITEMAP | MDB_NORDAHEAD | MDB_NOTLS | MDB_NOMEMINIT)
        try check(mdb_env_create(&environment), "opened")
        let attributes = try? FileManager.default.attributesOfItem(atPath: "\(directory)/data.mdb")
        let written = attributes?[.size] as? Int ?? 0
        try resize(to: max(written, Self.firstSize))
        try check(mdb_env_open(environment, directory, flags, 0o644), "opened")
        try transaction { try check(mdb_dbi_open($0, nil, 0, &database), "opened") }
    }

    deinit { close() }

    /// Grows LMDB's memory map. Disk space is reserved first, because writing a mapped page on a
    /// full disk raises SIGBUS.
    private func resize(to bytes: Int) throws {
        let file = open("\(directory)/data.mdb", O_CREAT | O_RDWR | O_CLOEXEC, 0o644)
        try check(file < 0 ? errno : 0, "opened")
        defer { Foundation.close(file) }
        // A new file keeps size zero, which is how LMDB recognizes it as new.
        try check(reserve_space(file, bytes), "extended to \(bytes) bytes")
        try check(mdb_env_set_mapsize(environment, bytes), "resized")
        size = bytes
    }

    /// The database file is full.
    private struct Full: Error {}

    private func check(_ code: Int32, _ what: String) throws {
        guard code != 0 else { return }
        if code == MDB_MAP_FULL { throw Full() }
        let remedy =
            code == ENOSPC ? "; free up disk space and restart the application" : ""
        throw StateStorageError(
            "the state store in \(directory) cannot be \(what): "
                + "\(String(cString: mdb_strerror(code)))"
                + remedy)
    }

    // MARK: Reads

    private func read() throws -> OpaquePointer? {
        if isReading { return reader }
        if reader == nil {
            try check(mdb_txn_begin(environment, nil, UInt32(MDB_RDONLY), &reader), "read")
        } else {
            try check(mdb_txn_renew(reader), "read")
        }
        isReading = true
        return reader
    }

    private func endReading() {
        if isReading { mdb_txn_reset(reader) }
        isReading = false
    }

    func read(_ key: [UInt8], _ body: (Span<UInt8>) throws -> Void) throws {
        guard key.count <= Self.maxKeyBytes else { return }
        let transaction = try read()
        var value = MDB_val()
        let code = key.span.withValue { mdb_get(transaction, database, &$0, &value) }
        guard code != MDB_NOTFOUND else { return }
        try check(code, "read")
        try body(value.bytes.span)
    }

    func scan(
        from first: [UInt8], _ body: (_ key: Span<UInt8>, _ value: Span<UInt8>) throws -> Bool
    ) throws {
        var cursor: OpaquePointer?
        try check(mdb_cursor_open(try read(), database, &cursor), "read")
        defer { mdb_cursor_close(cursor) }
        var value = MDB_val()
        try first.span.extracting(first: Self.maxKeyBytes).withValue { key in
            // LMDB does not accept an empty key.
            var code = mdb_cursor_get(
                cursor, &key, &value, first.isEmpty ? MDB_FIRST : MDB_SET_RANGE)
            while code == 0 {
                guard try body(key.bytes.span, value.bytes.span) else { return }
                code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)
            }
            if code != MDB_NOTFOUND { try check(code, "read") }
        }
    }

    // MARK: Writes

    func write(_ changes: StateChanges) throws {
        // Write in key order, so that consecutive keys share an LMDB page and each page is copied
        // only once.
        try withWritingCursor { cursor in
            try changes.forEachInOrder { key, value in try put(key, value, cursor) }
        }
    }

    private func put(_ key: Span<UInt8>, _ value: Span<UInt8>?, _ cursor: OpaquePointer?) throws {
        guard key.count <= Self.maxKeyBytes else {
            throw StateStorageError(
                "a key of \(key.count) bytes exceeds the limit of \(Self.maxKeyBytes) bytes for "
                    + "on-disk state stores: use shorter keys, or keep the stores in memory")
        }
        let code = key.withValue { key in
            if let value { return value.withValue { mdb_cursor_put(cursor, &key, &$0, 0) } }
            let code = mdb_cursor_get(cursor, &key, nil, MDB_SET)
            return code == 0 ? mdb_cursor_del(cursor, 0) : code
        }
        if code != MDB_NOTFOUND { try check(code, "written") }
    }

    private func withWritingCursor(_ body: (OpaquePointer?) throws -> Void) throws {
        try transaction { transaction in
            var cursor: OpaquePointer?
            try check(mdb_cursor_open(transaction, database, &cursor), "written")
            defer { mdb_cursor_close(cursor) }
            try body(cursor)
        }
    }

    func remove(from first: [UInt8], to end: [UInt8]) throws {
        try withWritingCursor { cursor in
            try first.span.extracting(first: Self.maxKeyBytes).withValue { key in
                var value = MDB_val()
                var code = mdb_cursor_get(cursor, &key, &value, MDB_SET_RANGE)
                while code == 0, key.bytes.lexicographicallyPrecedes(end) {
                    try check(mdb_cursor_del(cursor, 0), "written")
                    code = mdb_cursor_get(cursor, &key, &value, MDB_NEXT)
                }
                if code != MDB_NOTFOUND { try check(code, "written") }
            }
        }
    }

    /// Runs `body` in an LMDB write transaction. If the file is full, grows it and retries.
    private func transaction(_ body: (OpaquePointer?) throws -> Void) throws {
        endReading()
        while true {
            var transaction: OpaquePointer?
            try check(mdb_txn_begin(environment, nil, 0, &transaction), "written")
            do {
                do { try body(transaction) } catch {
                    mdb_txn_abort(transaction)
                    throw error
                }
                return try check(mdb_txn_commit(transaction), "written")
            } catch is Full {
                try resize(to: size + max(1, size / 2 / Self.firstSize) * Self.firstSize)
            }
        }
    }

    func close() {
        guard environment != nil else { return }
        endReading()
        if let reader { mdb_txn_abort(reader) }
        let isSynced = mdb_env_sync(environment, 1) == 0
        mdb_env_close(environment)
        environment = nil
        reader = nil
        use.end(isSynced: isSynced)
    }
}

extension MDB_val {
    /// The bytes of an LMDB key or value. They are valid until the transaction ends or writes.
    fileprivate var bytes: UnsafeBufferPointer<UInt8> {
        UnsafeBufferPointer(start: mv_data?.assumingMemoryBound(to: UInt8.self), count: mv_size)
    }
}

extension Span<UInt8> {
    /// Lends the bytes as an `MDB_val`. LMDB never modifies its input.
    fileprivate func withValue<Result>(
        _ body: (inout MDB_val) throws -> Result
    ) rethrows -> Result {
        try withUnsafeBufferPointer { bytes in
            var value = MDB_val(
                mv_size: bytes.count, mv_data: UnsafeMutableRawPointer(mutating: bytes.baseAddress))
            return try body(&value)
        }
    }
}
