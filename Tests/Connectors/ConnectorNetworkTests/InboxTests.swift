import NIOCore
import Testing

@testable import ConnectorNetwork

@Suite struct InboxTests {
    private let inbox = Inbox(ServerAddress(host: "db", port: 5432), readAhead: 4)

    private func receive(_ bytes: [UInt8]) {
        var buffer = ByteBuffer(bytes: bytes)
        inbox.receive(&buffer)
    }

    /// Calls `action` once the reader is waiting. Returns nil if the stream has ended.
    private func read(then action: () -> Void = {}) async -> [UInt8]? {
        let outcome = await withCheckedContinuation { reader in
            inbox.give(to: reader)
            action()
        }
        guard case .bytes(let buffer) = outcome else { return nil }
        return Array(buffer.readableBytesView)
    }

    @Test func pausesSocketReadsAtTheReadAheadLimit() async {
        receive([1, 2, 3])
        #expect(!inbox.holdsRead())
        receive([4])
        #expect(inbox.holdsRead() && !inbox.releaseRead())
        #expect(await read() == [1, 2, 3, 4])
        #expect(inbox.releaseRead())
    }

    @Test func wakesWaitingReaderWithoutEndingTheStream() async {
        #expect(await read(then: inbox.wake) == [])
        #expect(await read { receive([7]) } == [7])
    }

    @Test func deliversBufferedBytesBeforeTheFailure() async {
        receive([1])
        inbox.end("reset")
        #expect(await read() == [1])
        #expect(await read() == nil)
    }
}
