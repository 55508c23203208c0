import KafkaWire

/// Places frames in an open journal file. The file grows on demand, and its chunks are reused once
/// a checkpoint has covered them, because overwriting needs no sync of file system metadata.
struct JournalFile {
    /// The largest number of zeros that are written ahead of small frames.
    static let maxFillBytes = 512 << 10
    /// The first block records the last synced frame after this many further ones.
    static let framesPerWitness: Int64 = 32

    private let file: any StorageFile
    let id: Int64
    private let chunkBytes: Int
    /// The sequence number of the last frame in each chunk.
    private var chunks: [Int64] = []
    /// The chunk in use, and its unused part.
    private var chunk = 0
    private var free = 0..<0
    private var size = 0
    private(set) var nextSequence: Int64 = 1
    /// See `JournalFrame.firstLive`.
    var firstLive: Int64 = 1
    /// The highest durable `firstLive`. Replay would report an overwritten later frame as damage.
    private var storedFirstLive: Int64 = 1
    /// The sequence number in the first block.
    private var witnessed: Int64 = 0

    /// - Parameter file: must be empty.
    init(_ file: any StorageFile, id: Int64, chunkBytes: Int) throws(FileError) {
        self.file = file
        self.id = id
        self.chunkBytes = chunkBytes
        try storeFirstLive()
    }

    /// The size of the chunks that cannot be reused yet.
    var liveBytes: Int { chunks.count { $0 >= firstLive } * chunkBytes }

    /// Writes a frame without syncing it. Returns `false` if there is no room.
    mutating func append(
        _ frame: JournalFrameWriter, mayGrow: (_ toBytes: Int) -> Bool
    ) throws(FileError) -> Bool {
        let count = JournalFrame.padded(frame.count)
        if count > free.count {
            guard try switchChunk(mayGrow) else { return false }
        } else if nextSequence - witnessed > Self.framesPerWitness {
            // If this write is torn, the previous frame has what the block had.
            try writeFirstBlock(firstLive: storedFirstLive)
        }
        var filled = count
        if free.lowerBound + count > size, count < Self.maxFillBytes / 4 {
            filled = min(count + min(size, Self.maxFillBytes), free.count)
        }
        try frame.write(
            fileID: id, sequence: nextSequence, firstLive: firstLive, size: filled, to: file,
            at: free.lowerBound)
        size = max(size, free.lowerBound + filled)
        free = free.lowerBound + count..<free.upperBound
        chunks[chunk] = nextSequence
        nextSequence += 1
        return true
    }

    /// Makes the last frame durable.
    mutating func sync() throws(FileError) {
        if !PlantedBug.unsyncedJournal.isPlanted { try file.sync() }
        storedFirstLive = firstLive
    }

    private mutating func switchChunk(_ mayGrow: (Int) -> Bool) throws(FileError) -> Bool {
        let isHasty = PlantedBug.overwrittenJournal.isPlanted
        if let index = chunks.firstIndex(where: { $0 < firstLive || isHasty }) {
            sometimes(.journalChunkReused)
            if chunks[index] >= storedFirstLive { try storeFirstLive() }
            chunk = index
        } else {
            guard mayGrow((chunks.count + 1) * chunkBytes) else { return false }
            chunk = chunks.count
            chunks.append(0)
        }
        free = max(chunk * chunkBytes, JournalFrame.blockBytes)..<(chunk + 1) * chunkBytes
        return true
    }

    private mutating func storeFirstLive() throws(FileError) {
        try writeFirstBlock(firstLive: firstLive)
        try sync()
    }

    /// Writes a frame without entries to the block that is reserved for it. It has the number of
    /// the last synced frame, so that replay notices a journal whose end is lost.
    private mutating func writeFirstBlock(firstLive: Int64) throws(FileError) {
        let block = JournalFrame.blockBytes
        witnessed = nextSequence - 1
        try JournalFrameWriter(capacity: block)
            .write(
                fileID: id, sequence: witnessed, firstLive: firstLive, size: block, to: file, at: 0)
    }
}
