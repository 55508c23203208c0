/// A way in which the records of a copied table can differ from its rows.
package struct Caveat: Sendable, Equatable {
    package let text: String
    /// Whether reading the table's rows has the same loss, so that a comparison cannot find it.
    package let isBlindSpot: Bool

    package init(_ text: String, isBlindSpot: Bool = false) {
        self.text = text
        self.isBlindSpot = isBlindSpot
    }
}
