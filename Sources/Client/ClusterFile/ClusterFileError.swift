/// A line of a cluster file.
package struct Place: Equatable, Sendable, CustomStringConvertible {
    /// The place of an item that was read from a cluster.
    package static let cluster = Place(file: "", line: 0)

    package var file: String
    /// Counted from 1.
    package let line: Int

    package var description: String { "\(file), line \(line)" }
}

/// A fault in a cluster file, or a change that the file requests and that is impossible.
package struct ClusterFileError: Error, Equatable, Sendable {
    package var place: Place
    /// The cause and the remedy, in whole sentences. It never contains a secret.
    package let message: String

    package init(_ place: Place, _ message: String) {
        self.place = place
        self.message = message
    }

    /// Creates an error in the file that is being read, whose name the reader adds.
    init(_ line: Int, _ message: String) { self.init(Place(file: "", line: line), message) }
}
