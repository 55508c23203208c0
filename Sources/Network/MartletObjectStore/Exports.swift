// Re-exports the types in the client's interface, so that its users need only one import.
@_exported public import ObjectStoreCore
