// Every tool throws `Failure`.
@_exported import CommandBasics
