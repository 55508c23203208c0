import CommandLineSupport
import Logging
import NodeCommands
import StorageCommand
import Supervision

/// The node without its add-ons and tools, which `make start` runs while it builds those (ADR 74).
@main enum MartletCore {
    static func main() {
        let node = ToolGroup("Run a node", serverTools(PendingAddOns.self) + [StorageTool.self])
        ToolList([node], absence: PendingBinary.explanation).runAsProcess()
    }
}

/// Without their code, the node cannot check the add-ons' configs. Each child does when it starts.
private enum PendingAddOns: AddOnCode {
    static let binary: PendingBinary? = PendingBinary()

    static func check(_ gateway: GatewayAddOn, _ log: Logger) {}
    static func check(_ connect: ConnectAddOn) {}
    static func check(_ tables: TableAddOn, _ log: Logger) {}
}
