import AdminTools
import FileTools
import Logging
import MartletDoctor
import MartletGateway
import NodeCommands
import RecordTools
import Supervision
import TableTools
import ToolSupport

/// The single binary that contains the server and all tools.
package enum Martlet {
    /// The command table.
    static let tools = ToolList(
        [services, .admin, .provisioning, .links, .tables, .diagnosis, .records, .files],
        hidden: [
            GatewayAddOn.command: { GatewayAddOn.runInChild($0) },
            ConnectAddOn.command: { ConnectAddOn.runInChild($0) },
            TableAddOn.command: { TableAddOn.runInChild($0) },
        ])
    private static let services = ToolGroup(
        "Run a service",
        serverTools(LinkedAddOns.self) + [
            GatewayTool.self, ConnectStandaloneTool.self, ConnectDistributedTool.self,
            ConnectMirrorMakerTool.self, ConnectTool.self,
        ])

    /// Runs the command line of this process.
    package static func main() -> Never { tools.runAsProcess() }
}

private enum LinkedAddOns: AddOnCode {
    static let binary: PendingBinary? = nil

    static func check(_ gateway: GatewayAddOn, _ log: Logger) throws {
        try Gateway.validate(try gateway.settings(log), log: log)
    }

    static func check(_ connect: ConnectAddOn) throws { _ = try connect.worker() }

    static func check(_ tables: TableAddOn, _ log: Logger) throws {
        for warning in try tables.check() { log.warning("\(warning)") }
    }
}
