/// An error that ends a tool with a non-zero exit code, with its cause and a remedy.
struct Failure: Error, Equatable, CustomStringConvertible {
    /// The cause, in a sentence.
    var message: String
    /// What the user can do, in a sentence.
    var remedy: String?
    /// Whether to print the tool's usage after the message.
    var showsUsage = false

    init(_ message: String, remedy: String? = nil) {
        self.message = message
        self.remedy = remedy
    }

    /// Returns a failure for invalid command-line arguments.
    static func usage(_ message: String) -> Failure {
        var failure = Failure(message)
        failure.showsUsage = true
        return failure
    }

    var description: String { remedy.map { "\(message) \($0)" } ?? message }
}
