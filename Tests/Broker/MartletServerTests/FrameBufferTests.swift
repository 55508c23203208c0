import KafkaWire
import Testing

@testable import MartletServer

/// Tests that frames are the same regardless of how their bytes are chunked.
@Suite struct FrameBufferTests {
    private func framed(_ frame: [UInt8]) -> [UInt8] {
        withUnsafeBytes(of: Int32(frame.count).bigEndian, Array.init) + frame
    }

    /// Reads a stream in pieces of any size, after each of which some more may be read in place.
    private func frames(
        of stream: [UInt8], limit: Int, _ random: inout SplitMix64
    ) throws -> (frames: [[UInt8]], readInPlace: Int) {
        var buffer = FrameBuffer(limit: limit)
        var rest = stream[...]
        var frames = [[UInt8]]()
        var readInPlace = 0
        func take(_ frame: RawSpan) -> Bool {
            frames.append(frame.withUnsafeBytes { Array($0) })
            return true
        }
        while !rest.isEmpty {
            let largest = Bool.random(using: &random) ? 6 : 40_000
            var piece = Array(rest.prefix(Int.random(in: 1...largest, using: &random)))
            rest = rest.dropFirst(piece.count)
            try piece.withUnsafeMutableBytes { bytes in
                try buffer.add(bytes) { frame, _ in take(frame.bytes) }
            }
            try buffer.complete(
                by: { room in
                    let more = rest.prefix(min(room.count, .random(in: 0...50_000, using: &random)))
                    room.copyBytes(from: more)
                    rest = rest.dropFirst(more.count)
                    readInPlace += more.count
                    return more.count
                }, { frame, _ in take(frame.bytes) })
        }
        return (frames, readInPlace)
    }

    @Test(arguments: 1...20) func fragmentationDoesNotChangeFrames(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let given = (0..<40).map { number in
            let size = Int.random(in: 1...(number % 4 == 0 ? 100_000 : 20), using: &random)
            return Array(repeating: UInt8(number), count: size - 1) + [255]
        }
        let found = try frames(of: given.flatMap(framed), limit: 100_000, &random)
        #expect(found.frames == given)
        #expect(found.readInPlace > 0)
    }

    @Test func recognizesTLSHandshake() {
        let handshake = FrameBuffer.Fault.badLength(0x1603_0105, limit: 100)
        #expect(handshake.description.contains("looks like a TLS handshake"))
        #expect(!FrameBuffer.Fault.badLength(101, limit: 100).description.contains("TLS"))
    }

    @Test(arguments: 1...10) func validatesLengthSplitAtAnyByte(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        let largest = [UInt8](repeating: 7, count: 100)
        #expect(try frames(of: framed(largest), limit: 100, &random).frames == [largest])
        for stream in [framed(largest + [7]), framed([]), [255, 255, 255, 255]] {
            #expect(throws: FrameBuffer.Fault.self) {
                try frames(of: framed([1]) + stream, limit: 100, &random)
            }
        }
    }

    @Test func reportsWhetherMoreBytesFollowFrame() throws {
        var buffer = FrameBuffer(limit: 100)
        var followed: [Bool] = []
        let frame = framed([1, 2])
        for var piece in [frame + frame, frame + frame.prefix(5), frame.suffix(1) + frame] {
            try piece.withUnsafeMutableBytes { bytes in
                try buffer.add(bytes) { _, isFollowed in
                    followed.append(isFollowed)
                    return true
                }
            }
        }
        #expect(followed == [true, false, true, true, false])
    }

    @Test func lengthPrefixAloneAllocatesNothing() throws {
        var buffer = FrameBuffer(limit: 1 << 30)
        var length: [UInt8] = [0x10, 0, 0, 0]
        try length.withUnsafeMutableBytes { try buffer.add($0) { _, _ in true } }
        try buffer.complete(by: { _ in 0 }, { _, _ in true })
        let capacity = buffer.capacity
        #expect(capacity <= 16_384)
    }
}
