import ToolSupport

@testable import AdminTools

/// The command table that these tests run.
let tools = ToolList([.admin])
