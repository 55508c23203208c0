import Foundation
import KafkaConfig

/// The memory and socket buffer limits of a node's connections.
public struct ConnectionSettings: Sendable {
    /// The smaller of `martlet.memory.max` and `queued.max.request.bytes`, in bytes. The default is
    /// a quarter of the container's memory limit, or else of the machine's memory.
    public var memoryMax: Int =
        ControlGroup.usableMemory / 4
    /// `socket.send.buffer.bytes` and `socket.receive.buffer.bytes`, if set. With `nil`, the
    /// operating system tunes the buffer for each connection.
    public var sendBufferBytes: Int?
    public var receiveBufferBytes: Int?

    public init() {}

    init(_ config: BrokerConfig) {
        memoryMax = config.memoryMax ?? memoryMax
        let queued = config.number(.queuedMaxRequestBytes)
        if queued > 0 { memoryMax = min(memoryMax, Int(queued)) }
        func buffer(_ key: ConfigKey<Int64>) -> Int? {
            guard config.staticConfigs[key] != nil else { return nil }
            let bytes = Int(config.number(key))
            return bytes > 0 ? bytes : nil
        }
        sendBufferBytes = buffer(.socketSendBufferBytes)
        receiveBufferBytes = buffer(.socketReceiveBufferBytes)
    }
}
