import StorageCommand
import ToolSupport

extension ToolGroup {
    /// The tools that work on local files and need no running node.
    package static let files = ToolGroup(
        "Work with local files",
        [
            StorageTool.self, RemoteStorageTool.self, SecureTool.self, DumpLogTool.self,
            SetAsideTool.self, MetadataShellTool.self, CheckHistoryTool.self,
        ])
}
