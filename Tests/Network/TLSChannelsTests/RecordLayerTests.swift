import Foundation
import NIOCore
import NIOSSL
import TLSRecords
import Testing

@testable import TLSChannels

/// The record layer, with NIOSSL as its peer.
@Suite struct RecordLayerTests {
    @Test(arguments: [0x1301, 0x1302, 0x1303] as [UInt16], [false, true])
    func everySuiteCarriesDataAcrossKeyUpdates(suite: UInt16, isClient: Bool) throws {
        let context = try Connection.context(isClient: !isClient, suite: suite)
        let link = try Connection(isClient: isClient, peerContext: context)
        link.exchange()
        #expect(link.ours.isTakenOver)
        var expected: [UInt8] = []
        for size in [1, 16_383, 16_384, 16_385, 262_145] {
            let bytes = pattern(size)
            expected += bytes
            link.updatePeerKeys(isRequested: true)
            link.peer.send(bytes)
            link.exchange()
            link.ours.send(bytes)
            link.exchange()
            #expect(link.peerReadSequence == UInt64((size + 16_383) / 16_384))
        }
        #expect(link.ours.application.data == expected && link.peer.application.data == expected)
        #expect(link.ours.application.pipelineBytes == 0)
        #expect(link.ours.wire.directBytes > expected.count)
    }

    /// Both ends write before the handshake ends, so their data follows it immediately.
    @Test(arguments: [1, 2, 7, 64, 100_000], [false, true])
    func dataThatAccompaniesTheHandshakeIsKept(step: Int, isClient: Bool) throws {
        let link = try Connection(isClient: isClient)
        link.ours.send([1, 2])
        link.ours.channel.write(ByteBuffer(bytes: [3]), promise: nil)
        link.peer.send(pattern(300))
        link.exchange(step: step)
        link.ours.send([4])
        link.exchange(step: step)
        #expect(link.ours.isTakenOver)
        #expect(link.ours.application.data == pattern(300))
        #expect(link.peer.application.data == [1, 2, 3, 4])
    }

    @Test func everySplitOfTheHandoverAndAKeyUpdateGivesTheSameData() throws {
        var (cut, count) = (0, 0)
        repeat {
            let link = try Connection(isClient: false)
            link.ours.deliver(link.peer.takeSent())
            link.peer.deliver(link.ours.takeSent())
            link.updatePeerKeys(isRequested: true)
            link.peer.send([1, 2])
            link.peer.send([3])
            let stream = link.peer.takeSent()
            link.ours.deliver(stream[..<cut])
            link.ours.deliver(stream[cut...])
            link.ours.send([4])
            link.exchange()
            #expect(link.ours.isTakenOver && link.ours.application.data == [1, 2, 3], "\(cut)")
            #expect(link.peer.application.data == [4], "\(cut)")
            (cut, count) = (cut + 1, stream.count)
        } while cut <= count
    }

    @Test func directWritesWaitForTheBytesOfTheHandshake() throws {
        let link = try Connection(isClient: true)
        link.peer.deliver(link.ours.takeSent())
        link.ours.wire.space = 10
        link.exchange()
        link.ours.wire.space = .max
        link.ours.send([1])
        link.exchange()
        #expect(link.ours.isTakenOver && link.peer.application.data == [1])
    }

    @Test(arguments: [false, true]) func tls12StaysWithNIOSSL(isClient: Bool) throws {
        let context = try Connection.context(isClient: !isClient, version: .tlsv12)
        let link = try Connection(isClient: isClient, peerContext: context)
        link.ours.send([1])
        link.peer.send(pattern(20_000))
        link.exchange()
        #expect(!link.ours.isTakenOver && link.peer.application.data == [1])
        #expect(link.ours.application.data == pattern(20_000))
    }

    @Test(arguments: [false, true]) func aRejectedPeerIsNotTakenOver(closes: Bool) throws {
        let link = try Connection(isClient: false, isAccepted: closes)
        link.ours.application.closesAfterHandshake = closes
        link.peer.send([1])
        link.exchange()
        #expect(!link.ours.isTakenOver)
        #expect(link.ours.application.pipelineBytes == link.ours.application.data.count)
    }

    @Test func keysAreUpdatedAtTheirLimitAndOnlyOnRequestBefore() throws {
        let link = try Connection.established(isClient: true, recordsPerKey: 3)
        var sequences: [UInt64] = []
        for number in 0..<7 {
            link.updatePeerKeys(isRequested: false)
            link.peer.send([0])
            link.exchange()
            link.ours.send([UInt8(number)])
            link.exchange()
            sequences.append(link.peerReadSequence)
        }
        #expect(sequences == [1, 2, 3, 1, 2, 3, 1] && link.peer.application.data == pattern(7))
    }

    @Test func everyModifiedByteEndsTheConnectionWithoutData() throws {
        for position in 0..<RecordFormat.overheadBytes + 2 {
            let link = try Connection.established()
            link.ours.application.missingBytes = position.isMultiple(of: 2) ? 100 : 0
            link.peer.send([1, 2])
            // A larger length makes the record end within this one.
            link.peer.send(pattern(300))
            link.peer.wire.sent[position] ^= 1
            link.exchange()
            #expect(link.ours.application.data.isEmpty && !link.ours.channel.isActive)
            #expect(link.ours.application.errors.first is RecordError)
            #expect("\(link.peer.application.errors)".contains("ALERT"), "\(position)")
        }
    }

    @Test(arguments: [[0, 0], [0, 2], [0, 2, 1]])
    func replayedDroppedAndReorderedRecordsAreRejected(order: [Int]) throws {
        let link = try Connection.established()
        let records = (0..<3).map { number -> [UInt8] in
            link.peer.send([UInt8(number)])
            return link.peer.takeSent()
        }
        link.ours.deliver(order.flatMap { records[$0] })
        #expect(link.ours.application.data == [0] && !link.ours.channel.isActive)
        #expect("\(link.ours.application.errors)".contains("fails authentication"))
    }

    @Test func theLastSequenceNumberIsNotUsed() throws {
        let suite = try #require(CipherSuite(id: 0x1301))
        let secret = SecretBytes(count: suite.secretBytes)
        let writing = TrafficKeys(suite: suite, secret: secret, sequence: .max - 1)
        let reading = TrafficKeys(suite: suite, secret: secret, sequence: .max - 1)
        var record = [UInt8](repeating: 0, count: RecordFormat.overheadBytes)
        #expect(writing.seal(&record, count: 0, type: .applicationData) == 22)
        var space: [UInt8] = [0]
        for expected in [1, nil] {
            let size = record.withUnsafeBytes { bytes in
                space.withUnsafeMutableBytes { reading.open(bytes, into: $0) }
            }
            #expect(size == expected)
        }
    }

    @Test(arguments: [false, true]) func eitherEndClosesCleanlyAfterItsData(isOurs: Bool) throws {
        let link = try Connection.established()
        let (closing, other) = isOurs ? (link.ours, link.peer) : (link.peer, link.ours)
        closing.send([1])
        closing.channel.close(promise: nil)
        link.exchange()
        #expect(other.application.data == [1])
        #expect(!closing.channel.isActive && !other.channel.isActive)
        #expect(closing.application.errors.isEmpty && other.application.errors.isEmpty)
    }

    @Test func anAlertIsExplained() throws {
        let link = try Connection.established(isClient: true)
        link.sendPeerAlert(116)
        link.ours.deliver(link.peer.takeSent())
        let expected =
            "the peer requires a client certificate from an authority that it trusts "
            + "(TLSV1_ALERT_CERTIFICATE_REQUIRED)"
        #expect(link.ours.application.errors.map { "\($0)" } == [expected])
        #expect(!link.ours.channel.isActive && link.ours.wire.sent.isEmpty)
    }

    @Test func aLargeMessageIsReadFromTheSocketUpToALimit() throws {
        let link = try Connection.established()
        let bytes = pattern(1_500_000)
        link.peer.send(bytes)
        let stream = link.peer.takeSent()
        link.ours.application.missingBytes = bytes.count
        link.ours.wire.unread = stream[20_000...]
        link.ours.deliver(stream[..<20_000])
        #expect((1_000_000..<1_100_000).contains(link.ours.application.data.count))
        let rest = link.ours.wire.unread
        link.ours.wire.unread = []
        link.ours.deliver(rest)
        #expect(link.ours.application.data == bytes)
    }

    /// Writes a region of a file with `contents`, and runs `body` before the file is closed.
    private func send(
        _ range: Range<Int>, of contents: [UInt8], on link: Connection, _ body: () -> Void
    ) throws -> EventLoopFuture<Void> {
        let file = FileManager.default.temporaryDirectory.appending(path: UUID().uuidString)
        try Data(contents).write(to: file)
        defer { try? FileManager.default.removeItem(at: file) }
        let handle = NIOFileHandle(
            _deprecatedTakingOwnershipOfDescriptor: open(file.path, O_RDONLY))
        let region = FileRegion(
            fileHandle: handle, readerIndex: range.lowerBound, endIndex: range.upperBound)
        let sent = link.ours.channel.eventLoop.makePromise(of: Void.self)
        link.ours.channel.pipeline.syncOperations.write(NIOAny(region), promise: sent)
        body()
        try handle.close()
        return sent.futureResult
    }

    @Test func aSlowReaderHoldsOneBatchAndReceivesEverythingInOrder() throws {
        let link = try Connection.established()
        let contents = pattern(1_200_000)
        link.ours.wire.space = 1000
        link.ours.channel.write(ByteBuffer(bytes: [1, 2, 3]), promise: nil)
        let sent = try send(5..<contents.count, of: contents, on: link) {
            link.ours.send([4])
            #expect(!link.ours.channel.isWritable)
            while link.ours.wire.queuedBytes > 0 {
                #expect(link.ours.wire.queuedBytes <= 65_536 + 16 * RecordFormat.maxRecordBytes)
                link.ours.wire.space = 90_000
                link.ours.wire.drain()
                link.exchange()
            }
        }
        try sent.wait()
        let expected: [UInt8] = [1, 2, 3] + Array(contents[5...]) + [4]
        #expect(link.peer.application.data == expected)
    }

    @Test func aTruncatedFileEndsTheConnection() throws {
        let link = try Connection.established()
        let sent = try send(0..<20_001, of: pattern(20_000), on: link) { link.ours.channel.flush() }
        link.exchange()
        #expect(throws: ChannelError.ioOnClosedChannel) { try sent.wait() }
        #expect(link.ours.application.errors.first as? FileRegionError == .truncated)
        #expect(!link.ours.channel.isActive && link.peer.application.data.isEmpty)
    }
}
