@testable import MartletCommands

/// The command table that these tests run.
let tools = Martlet.tools
