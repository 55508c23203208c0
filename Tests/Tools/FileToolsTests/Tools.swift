import ToolSupport

@testable import FileTools

/// The command table that these tests run.
let tools = ToolList([.files])
