import KafkaText

extension JSONValue {
    /// Parses a file that was passed to a tool.
    ///
    /// - Throws: `Failure` with the line of the syntax error, beginning with Kafka's message.
    package init(document text: String) throws(Failure) {
        do { try self.init(parsingDocument: text) } catch {
            throw Failure("The input string is not a valid JSON: \(error).")
        }
    }

    /// Returns an integer, or null for `nil`.
    package static func integerOrNull(_ number: (some BinaryInteger)?) -> JSONValue {
        number.map { .integer($0) } ?? .null
    }
}
