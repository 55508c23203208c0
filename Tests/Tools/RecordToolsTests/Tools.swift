import ToolSupport

@testable import RecordTools

/// The command table that these tests run.
let tools = ToolList([.records])
