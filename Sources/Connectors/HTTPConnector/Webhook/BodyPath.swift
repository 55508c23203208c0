import MartletConnect

/// A JSON path, such as `$.order.ids[0]` or `$['order']`.
struct BodyPath {
    private enum Step {
        case member(String)
        case element(Int)
    }

    private var steps: [Step] = []

    /// - Throws: `DataError` if the path has none of these forms.
    init(_ text: String) throws(DataError) {
        guard text.first == "$" else { throw Self.failure(text) }
        var rest = text.dropFirst()
        while let first = rest.popFirst() {
            switch first {
            case ".":
                let name = rest.prefix { $0 != "." && $0 != "[" }
                guard !name.isEmpty, name != "*" else { throw Self.failure(text) }
                steps.append(.member(String(name)))
                rest = rest.dropFirst(name.count)
            case "[":
                guard let end = rest.firstIndex(of: "]") else { throw Self.failure(text) }
                let inner = rest[..<end]
                if let index = Int(inner), index >= 0 {
                    steps.append(.element(index))
                } else if inner.count > 2, inner.first == "'", inner.last == "'" {
                    steps.append(.member(String(inner.dropFirst().dropLast())))
                } else {
                    throw Self.failure(text)
                }
                rest = rest[rest.index(after: end)...]
            default: throw Self.failure(text)
            }
        }
    }

    private static func failure(_ text: String) -> DataError {
        DataError("\(text) is not a valid JSON path; expected a path such as $.order.ids[0]")
    }

    /// Returns the value at the path, or nil if it is missing or null.
    func value(in body: ConnectValue) -> ConnectValue? {
        var value = body
        for step in steps {
            switch step {
            case .member(let name):
                guard let next = value.map?[name] else { return nil }
                value = next
            case .element(let index):
                guard let elements = value.array, index < elements.count else { return nil }
                value = elements[index]
            }
        }
        return value.isNull ? nil : value
    }
}
