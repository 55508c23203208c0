/// Consumes the application data of a TLS connection. All calls are made on its event loop, and no
/// pointer is valid after the call that received it.
package protocol PlaintextReceiver: AnyObject {
    /// Called before the data of a socket read.
    func readBegan()

    /// Offers to decrypt a record directly into the message that is being received.
    ///
    /// - Parameters:
    ///   - count: the space that the record needs, in bytes.
    ///   - isFollowed: whether more bytes have arrived after the record.
    ///   - decrypt: overwrites `count` bytes, and returns how many of the first ones are data. That
    ///     is always fewer than `count`, and may be zero.
    /// - Returns: whether `decrypt` was called.
    func receive(
        upTo count: Int, isFollowed: Bool, by decrypt: (UnsafeMutableRawBufferPointer) -> Int
    ) -> Bool

    /// Receives the data of a record whose offer was declined. The bytes may be modified.
    func receive(_ bytes: UnsafeMutableRawBufferPointer, isFollowed: Bool)

    /// The number of bytes that the current message lacks and that may be read immediately.
    var missingBytes: Int { get }

    /// Called after the data of a socket read, and before `channelReadComplete`.
    func readEnded()
}

/// Reads and writes a channel's socket without its pipeline (ADR 21). An error counts as zero
/// bytes.
package protocol DirectTransport {
    /// Reads the available bytes without blocking, and returns their count.
    func read(into bytes: UnsafeMutableRawBufferPointer) -> Int

    /// Writes as many bytes as the socket accepts, and returns their count.
    ///
    /// - Parameter isFollowed: whether another write follows immediately.
    func write(_ bytes: UnsafeRawBufferPointer, isFollowed: Bool) -> Int
}
