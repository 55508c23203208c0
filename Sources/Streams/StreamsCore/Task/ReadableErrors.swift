/// Returns an error's description. For a `DecodingError`, it is the field's path and the problem
/// instead of a dump of the error's structure.
func readableDescription(of error: any Error) -> String {
    guard let error = error as? DecodingError else { return "\(error)" }
    func describe(_ path: [any CodingKey], _ problem: String) -> String {
        let names = path.map { key in key.intValue.map { "\($0)" } ?? key.stringValue }
        return names.isEmpty ? problem : "\(names.joined(separator: ".")): \(problem)"
    }
    switch error {
    case .keyNotFound(let key, let context):
        return describe(context.codingPath + [key], "the field is missing")
    case .typeMismatch(_, let context), .valueNotFound(_, let context), .dataCorrupted(let context):
        return describe(context.codingPath, context.debugDescription)
    @unknown default: return "\(error)"
    }
}
