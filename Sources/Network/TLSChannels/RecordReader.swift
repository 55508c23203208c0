import TLSRecords

/// Decrypts the incoming records of a connection, and passes their data to a receiver.
final class RecordReader {
    /// Why no more records are read.
    enum Ending {
        /// The peer has sent `close_notify`.
        case closed
        case failed(RecordFault)
    }

    /// The number of bytes that a message must lack for the socket to be read directly, and the
    /// most that are read in this way per wakeup.
    private static let minDirectBytes = RecordFormat.maxContentBytes
    private static let maxDirectBytes = 1 << 20

    private let keys: TrafficKeys
    private let writer: RecordWriter
    /// The working memory of the connection's event loop.
    let buffers: RecordBuffers
    private var splitter = RecordSplitter()
    private var contents: RecordContents
    private(set) var ending: Ending?

    /// - Parameter writer: the other direction, which responds to requests for a key update.
    init(_ keys: TrafficKeys, isClient: Bool, writer: RecordWriter, buffers: RecordBuffers) {
        self.keys = keys
        self.writer = writer
        self.buffers = buffers
        contents = RecordContents(isClient: isClient)
    }

    /// Consumes bytes of the connection. Those after an `ending` are ignored.
    func read(_ bytes: UnsafeRawBufferPointer, to receiver: any PlaintextReceiver) {
        guard ending == nil else { return }
        do throws(RecordFault) {
            try splitter.add(bytes.bytes) { record, isFollowed in
                record.withUnsafeBytes { take($0, isFollowed: isFollowed, receiver) }
                return ending == nil
            }
        } catch {
            ending = .failed(error)
        }
    }

    /// Reads the rest of a large message from the socket, as far as it has arrived. This saves a
    /// wakeup for each part.
    func readMessage(from socket: any DirectTransport, to receiver: any PlaintextReceiver) {
        let missing = min(receiver.missingBytes, Self.maxDirectBytes)
        guard missing >= Self.minDirectBytes else { return }
        let records = missing / RecordFormat.maxContentBytes + 1
        var budget = missing + records * RecordFormat.overheadBytes
        while budget > 0, ending == nil {
            let space = UnsafeMutableRawBufferPointer(rebasing: buffers.incoming.prefix(budget))
            let count = socket.read(into: space)
            read(UnsafeRawBufferPointer(rebasing: space[..<count]), to: receiver)
            budget = count < space.count ? 0 : budget - count
        }
    }

    private func take(
        _ record: UnsafeRawBufferPointer, isFollowed: Bool, _ receiver: any PlaintextReceiver
    ) {
        let size = record.count - RecordFormat.headerBytes - RecordFormat.tagBytes
        let isTaken = receiver.receive(upTo: size, isFollowed: isFollowed) {
            decrypt(record, into: $0)
        }
        guard !isTaken else { return }
        let count = decrypt(record, into: buffers.plaintext)
        guard count > 0 else { return }
        let data = UnsafeMutableRawBufferPointer(rebasing: buffers.plaintext[..<count])
        receiver.receive(data, isFollowed: isFollowed)
    }

    /// Returns the number of bytes of application data that the record has put in `space`.
    private func decrypt(
        _ record: UnsafeRawBufferPointer, into space: UnsafeMutableRawBufferPointer
    ) -> Int {
        do throws(RecordFault) {
            guard let size = keys.open(record, into: space) else {
                throw .invalid("a record that fails authentication", alert: .badRecordMAC)
            }
            let plaintext = UnsafeRawBufferPointer(rebasing: space[..<size])
            switch try contents.take(plaintext.bytes) {
            case .data(let count): return count
            case .keyUpdate(let isRequested):
                keys.update()
                if isRequested { writer.requestKeyUpdate() }
            case .closed: ending = .closed
            case .ignored: break
            }
        } catch {
            ending = .failed(error)
        }
        return 0
    }
}
