import KafkaTLS

/// An error that ends a tool with a non-zero exit code, with its cause and a remedy.
package struct Failure: Error, Equatable, CustomStringConvertible {
    /// The cause, in a sentence.
    package var message: String
    /// What the user can do, in a sentence.
    package var remedy: String?
    /// Whether to print the tool's usage after the message.
    package var showsUsage = false

    /// Creates a failure that is printed without the usage.
    package init(_ message: String, remedy: String? = nil) {
        self.message = message
        self.remedy = remedy
    }

    /// Returns a failure for invalid command-line arguments.
    package static func usage(_ message: String) -> Failure {
        var failure = Failure(message)
        failure.showsUsage = true
        return failure
    }

    package var description: String { remedy.map { "\(message) \($0)" } ?? message }

    /// Runs `body`, converting any error into the failure "`what`: cause".
    package static func reporting<Value>(
        _ what: String, _ body: () throws -> Value
    ) throws(Failure) -> Value {
        do { return try body() } catch { throw Failure("\(what): \(error.cause)") }
    }
}

/// An error that has its own wording for command-line users.
package protocol FailureConvertible: Error {
    /// The error as shown to users.
    var failure: Failure { get }
}

extension Error {
    /// The error message for command-line users.
    package var cause: String { (self as? any FailureConvertible)?.failure.description ?? reason }
}
