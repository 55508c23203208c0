public import Hummingbird

/// The settings of a node's admin HTTP listener (`martlet.admin.listener`).
public struct HTTPSettings: Sendable {
    /// A function that adds the HTTP routes of one of the node's components to the router.
    public typealias Routes = @Sendable (Router<BasicRequestContext>) -> Void

    /// The address to bind.
    public var host: String
    /// The port; 0 selects a free port.
    public var port: Int
    /// Routes to serve in addition to `/metrics`, `/health` and `/ready`.
    public var routes: [Routes] = []

    /// Creates the settings of a listener, by default on the loopback interface.
    public init(host: String = "127.0.0.1", port: Int) {
        self.host = host
        self.port = port
    }
}
