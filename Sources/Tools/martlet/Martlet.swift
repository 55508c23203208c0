import AdminTools
import ApplyTool
import FileTools
import LinkTool
import MartletDoctor
import PosixFiles
import RecordTools
import TableTool
import ToolSupport

#if canImport(Glibc)
    import Glibc
#elseif canImport(Musl)
    import Musl
#else
    import Darwin
#endif

/// The single binary that contains the server and all tools.
@main struct Martlet {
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
        [
            ServerTool.self, ServerStopTool.self, GatewayTool.self, ConnectStandaloneTool.self,
            ConnectDistributedTool.self, ConnectMirrorMakerTool.self, ConnectTool.self,
        ])

    static func main() {
        // Ignore SIGPIPE: tools detect a closed pipe themselves.
        signal(SIGPIPE, SIG_IGN)
        unmapRelocations()
        let console = Console()
        do {
            try OpenFileLimit.raiseToHardLimit()
        } catch {
            console.error("Cannot raise the limit on open files: \(error)")
        }
        exit(tools.run(CommandLine.arguments, console))
    }
}
