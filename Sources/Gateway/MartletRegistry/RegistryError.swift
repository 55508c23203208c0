import KafkaText

/// An error response, with the status and code that registry clients expect.
package struct RegistryError: Error, Sendable, Equatable {
    package let status: Int
    /// The error code, which refines the HTTP status, such as 40401 for an unknown subject.
    package let code: Int
    /// A description of the problem and how to fix it.
    package let message: String

    package init(_ code: Int, _ message: String) {
        status = code >= 1000 ? code / 100 : code
        self.code = code
        self.message = message
    }

    /// The response body.
    package var body: [UInt8] {
        JSONValue.members(["error_code": .integer(code), "message": .string(message)]).bytes
    }

    static func subjectNotFound(_ subject: SubjectName) -> RegistryError {
        RegistryError(40401, "Subject '\(subject)' not found.")
    }
    static func versionNotFound(_ version: String) -> RegistryError {
        RegistryError(40402, "Version \(version) not found.")
    }
    static func schemaNotFound(_ name: String = "") -> RegistryError {
        RegistryError(40403, name.isEmpty ? "Schema not found" : "Schema \(name) not found")
    }
    static func invalidSchema(_ reason: String) -> RegistryError {
        RegistryError(42201, "Invalid schema: \(reason)")
    }
    static let emptySchema = invalidSchema(
        "the schema is empty or not a string; \"schema\" must be a JSON string that contains the "
            + "text of the schema")
    static func invalidField(_ path: String, _ expected: String, _ found: JSONValue)
        -> RegistryError
    {
        RegistryError(400, "\(path) must be \(expected), got \(found.description.prefix(200))")
    }
    static func notPermitted(_ reason: String) -> RegistryError { RegistryError(42205, reason) }
    static func isReferenced(_ location: SubjectVersion, by other: RegisteredSchema)
        -> RegistryError
    {
        RegistryError(
            42206,
            "One or more references exist to the schema \(location.subject) version "
                + "\(location.version): delete \(other.subject) version \(other.version) first.")
    }
}
