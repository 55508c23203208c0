import KafkaText

/// A request to the registry's API.
package struct RegistryRequest: Sendable {
    /// The HTTP method in upper case.
    package let method: String
    /// The percent-decoded path segments.
    package let path: [String]
    package let query: [(name: String, value: String)]
    package let body: [UInt8]
    /// The context from a `/contexts/CONTEXT/…` prefix, which may precede any other path.
    let context: String?

    package init(
        method: String, path: [String], query: [(name: String, value: String)] = [],
        body: [UInt8] = []
    ) {
        self.method = method
        self.query = query
        self.body = body
        if path.count > 2, path[0] == "contexts" {
            context = path[1].normalizedContext
            self.path = Array(path.dropFirst(2))
        } else {
            context = nil
            self.path = path
        }
    }

    func text(_ name: String) -> String? { query.first { $0.name == name }?.value }
    func flag(_ name: String) -> Bool { text(name)?.lowercased() == "true" }

    func json() throws(RegistryError) -> JSONValue {
        do throws(DataError) { return try JSONValue(parsing: body) } catch {
            throw RegistryError(400, "The request body is not valid JSON: \(error)")
        }
    }

    /// Returns the page of a list that `offset` and `limit` select.
    func page<Element>(_ elements: [Element]) -> ArraySlice<Element> {
        let offset = max(0, text("offset").flatMap { Int($0) } ?? 0)
        let limit = text("limit").flatMap { Int($0) } ?? -1
        return elements.dropFirst(offset).prefix(limit < 0 ? .max : limit)
    }

    /// Parses a subject from the path, applying the path's context prefix.
    func subject(_ text: String) -> SubjectName {
        let subject = SubjectName(text)
        guard let context, subject.context == SubjectName.defaultContext else { return subject }
        return SubjectName(context: context, name: text)
    }

    /// Returns the subject or context that settings apply to; nil for the global ones.
    func scope(_ text: String?) -> SubjectName? {
        let subject = subject(text ?? "")
        return subject.text.isEmpty ? nil : subject
    }
}

/// A version in a path.
enum VersionName {
    case latest
    case number(Int)

    init(_ text: String) throws(RegistryError) {
        if text == "latest" || text == "-1" {
            self = .latest
        } else if let number = Int32(text), number > 0 {
            self = .number(Int(number))
        } else {
            throw RegistryError(
                42202,
                "The specified version '\(text)' is not a valid version id. Allowed values are "
                    + "between [1, 2^31-1] and the string \"latest\"")
        }
    }
}
