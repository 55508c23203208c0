/// The remote stores that a node is configured with.
package struct RemoteStores: Sendable, Equatable {
    /// The location of the cluster's own store, for messages; `nil` if the node has none.
    package var own: String?
    /// The location of the store behind read-only topics; `nil` if the node has none.
    package var source: String?

    package init(own: String? = nil, source: String? = nil) {
        self.own = own
        self.source = source
    }

    /// Whether the node has no store, and therefore no `NodeTiering`.
    package var isEmpty: Bool { own == nil && source == nil }
}
