import BrokerCore
import BrokerMetrics
import KafkaTLS
import NIOCore
import NIOSSL
import ServerTLS
import Synchronization

/// A snapshot of one listener's key store and trust store.
struct LoadedStores: Sendable {
    let options: TLSOptions
    let contents: TLSOptions.Contents
    /// The TLS context for incoming connections; `nil` for a listener that this node only connects
    /// to on other nodes.
    let server: NIOSSLContext?
    let client: NIOSSLContext
    /// The state of the store files just before they were read, for detecting later changes.
    fileprivate var stamps: [FileStamp?]

    /// Reads the listener's key store and trust store, and creates its TLS contexts.
    ///
    /// - Throws: `NodeError` that names the config key and the file.
    init(_ options: TLSOptions, isServed: Bool) throws(NodeError) {
        self.options = options
        stamps = options.files.map(FileStamp.init)
        contents = try options.contents()
        server = isServed ? try options.serverContext(contents) : nil
        client = try options.clientContext(contents)
    }
}

/// The keys and certificates of one listener, replaced when their files or configs change.
final class ListenerCertificates: Sendable {
    /// Whether this node serves the listener. If not, it only connects to that listener on other
    /// nodes.
    let isServed: Bool
    private let stores: Mutex<LoadedStores>
    /// The stores as of the last config change, without later reloads. Apache Kafka, which never
    /// reloads a file by itself, would be using these.
    private let configured: Mutex<LoadedStores>

    /// Reads the listener's key store and trust store.
    ///
    /// - Throws: `NodeError` that names the config key and the file.
    convenience init(_ options: TLSOptions, isServed: Bool) throws(NodeError) {
        self.init(try LoadedStores(options, isServed: isServed))
    }

    init(_ loaded: LoadedStores) {
        isServed = loaded.server != nil
        stores = Mutex(loaded)
        configured = Mutex(loaded)
    }

    /// The stores that new connections use.
    var current: LoadedStores { stores.withLock { $0 } }

    /// Replaces the listener's key store and trust store for new connections.
    func install(_ next: LoadedStores) {
        stores.withLock { $0 = next }
        configured.withLock { $0 = next }
    }

    /// Validates a request that results in `options`. If only the contents of the files have
    /// changed, it also installs them, because such a request changes no metadata.
    ///
    /// - Parameter rereads: whether to read the files again although the options are unchanged.
    /// - Throws: `NodeError` with the reason for rejecting the request.
    func validateRotation(
        to options: TLSOptions, rereads: Bool, connectsNodes: Bool
    ) throws(NodeError) {
        let current = current
        let configured = configured.withLock { $0 }
        let isUnchanged = current.options == options
        if isUnchanged, !rereads || options.files.map(FileStamp.init) == configured.stamps {
            return
        }
        let new = try LoadedStores(options, isServed: isServed)
        // A file that was replaced in place may have been reloaded already.
        let old = options.files == current.options.files ? configured : current
        try StoreRotation(old: old, new: new).validate(connectsNodes: connectsNodes)
        guard isUnchanged else { return }
        stores.withLock { if $0.options == options { $0 = new } }
        self.configured.withLock { if $0.options == options { $0 = new } }
    }

    /// Returns the TLS handler for an incoming connection, or `nil` if this node does not serve the
    /// listener.
    func serverHandler() -> NIOSSLServerHandler? {
        current.server?.serverHandler()
    }

    /// Returns the TLS handler for a connection to another node.
    func clientHandler(for host: String) throws -> NIOSSLClientHandler {
        try current.client.clientHandler(host: host)
    }

    /// Reloads files that have changed. Open connections are unaffected, and an unreadable file
    /// leaves the previous stores in use.
    func refresh(_ log: EventLog) {
        var seen = current
        let options = seen.options
        let stamps = options.files.map(FileStamp.init)
        guard stamps != seen.stamps else { return }
        seen.stamps = stamps
        do throws(NodeError) {
            seen = try LoadedStores(options, isServed: isServed)
            log.report(.connection(.certificateRenewed(listener: options.listener)))
        } catch {
            log.report(
                .connection(
                    .certificateNotRenewed(listener: options.listener, reason: error.description)))
        }
        // Install the reloaded stores only if the TLS options are unchanged, because a dynamic
        // config may have replaced the stores while the files were read.
        stores.withLock { [seen] in if $0.options == options { $0 = seen } }
    }
}
