// Sessions throw `Failure`, and their users need the clocks for deadlines.
@_exported import CommandBasics
