/// The limits for reading one partition in a fetch.
@usableFromInline package struct FetchBounds {
    @usableFromInline package var maxBytes: Int
    @usableFromInline package var atLeastOneBatch: Bool
    @usableFromInline package var cachedOnly: Bool

    @inlinable package init(maxBytes: Int, atLeastOneBatch: Bool, cachedOnly: Bool) {
        self.maxBytes = maxBytes
        self.atLeastOneBatch = atLeastOneBatch
        self.cachedOnly = cachedOnly
    }
}
