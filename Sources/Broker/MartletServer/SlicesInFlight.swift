import LogStorage
import NIOCore

/// The record slices being sent from log files to one client, oldest first.
///
/// A log may be truncated while they wait for the client to read, for example when a follower
/// truncates to match its new leader. `sendfile` then writes nothing without reporting an error, so
/// NIO would retry forever. The connection's owner must check `isCut`.
struct SlicesInFlight {
    private var slices = CircularBuffer<FileSlice>()

    var isEmpty: Bool { slices.isEmpty }
    /// Whether the log file has been truncated so that the oldest pending range of records can no
    /// longer be sent.
    var isCut: Bool { slices.first.map { !$0.isWhole } ?? false }

    mutating func began(_ slice: FileSlice) { slices.append(slice) }
    /// Removes the oldest slice, after it has been sent or its connection has closed.
    mutating func ended() { slices.removeFirst() }
}

/// A response's records were truncated before they were completely sent.
struct LogTruncatedError: Error, CustomStringConvertible {
    let description =
        "the log was truncated while its records were being sent; the client can fetch again"
}

extension FileSlice {
    /// Appends the slice's bytes to `out`. Returns `false` if the file no longer contains all of
    /// them.
    func append(to out: inout ByteBuffer) throws -> Bool {
        let written = try out.writeWithUnsafeMutableBytes(minimumWritableBytes: count) { target in
            try file.read(
                at: position, into: UnsafeMutableRawBufferPointer(rebasing: target[..<count]))
        }
        return written == count
    }
}
