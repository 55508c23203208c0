/// The settings of a node's admin HTTP listener (`martlet.admin.listener`).
public struct HTTPSettings: Sendable {
    /// The address to bind.
    public var host: String
    /// The port; 0 selects a free port.
    public var port: Int

    /// Creates the settings of a listener, by default on the loopback interface.
    public init(host: String = "127.0.0.1", port: Int) {
        self.host = host
        self.port = port
    }
}
