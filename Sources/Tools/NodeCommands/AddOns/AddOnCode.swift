import Logging
import Supervision

/// What a binary has of the code of a node's add-ons (ADR 74). The checks let an invalid config
/// fail the node's startup, instead of every start of a child process.
package protocol AddOnCode: SendableMetatype {
    /// The binary that runs the add-ons; nil for this one.
    static var binary: PendingBinary? { get }

    /// Throws the error that the gateway would fail to start with.
    static func check(_ gateway: GatewayAddOn, _ log: Logger) throws
    /// Throws the error that the Connect worker would fail to start with.
    static func check(_ connect: ConnectAddOn) throws
    /// Throws the error that the table writer would fail to start with, and logs its warnings.
    static func check(_ tables: TableAddOn, _ log: Logger) throws
}
