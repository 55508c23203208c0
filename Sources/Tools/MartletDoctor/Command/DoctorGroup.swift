import ToolSupport

extension ToolGroup {
    /// `martlet doctor`.
    package static let diagnosis = ToolGroup(
        "Diagnose a cluster",
        [
            DoctorTool.self
        ])
}
