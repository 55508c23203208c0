/// Writes the Swift file of one message.
struct MessageCode {
    let message: Message
    let schema: SchemaFile

    func text() -> String {
        var code = CodeWriter()
        code.header(source: schema.path + ".schema", importing: ["KafkaWire"])
        code.documentation(documentation)
        code.block("public struct \(message.name): \(conformance), Sendable") { code in
            writeStatics(&code)
            writeBody(message.fields, message.versions, isTop: true, &code)
            for nested in message.structs {
                code.line()
                let known =
                    nested.comments.isEmpty
                    ? ["`\(nested.name)` of `\(message.name)`."]
                    : nested.comments
                code.documentation(known)
                code.block("public struct \(nested.name): WireStruct, Sendable") { code in
                    writeBody(nested.fields, nested.versions, isTop: false, &code)
                }
            }
        }
        return code.text
    }

    private var conformance: String {
        switch message.kind {
        case .request: "KafkaRequest"
        case .response:
            message.fields.contains { $0.name == "throttleTimeMs" }
                ? "ThrottledResponse" : "KafkaResponse"
        case .header, .data: "KafkaMessage"
        case .key: "CoordinatorRecordKey"
        case .value: "CoordinatorRecordValue"
        case .record: "KafkaRecordBody"
        }
    }

    private var documentation: [String] {
        let flexible = message.flexible.map { ", flexible from \($0.low)" } ?? ""
        let versions = "versions \(message.versions.text)\(flexible)"
        var lines: [String]
        switch message.kind {
        case .request: lines = ["Request of \(schema.api?.name ?? "") (key \(key)): \(versions)."]
        case .response: lines = ["Response of \(schema.api?.name ?? "") (key \(key)): \(versions)."]
        case .header:
            lines = ["The header of every \(message.name.prefix { $0 != "H" }): \(versions)."]
        case .data: lines = ["`\(message.name)`: \(versions)."]
        case .key(let type): lines = ["Key of a coordinator record of type \(type): \(versions)."]
        case .value(let type):
            lines = ["Value of a coordinator record of type \(type): \(versions)."]
        case .record(let type, let union): lines = ["Record \(type) of `\(union)`: \(versions)."]
        }
        if message.isLatestUnstable {
            lines.append("Version \(message.versions.high) is unstable.")
        }
        if !message.comments.isEmpty { lines += [""] + message.comments }
        return lines
    }

    private var key: Int { schema.api?.key ?? -1 }

    /// The keys of the APIs that only administrators send, or that nodes send on rare occasions.
    private static let rareAPIs = [
        15...16, 19...21, 29...34, 37...55, 57...57, 59...62, 64...67, 69...71, 74...74, 77...77,
        80...83, 86...87, 89...94,
    ]

    /// Leaves the next function unoptimized if the API is rare, which shortens the build (ADR 31).
    private func writeOptimization(_ code: inout CodeWriter) {
        if Self.rareAPIs.contains(where: { $0.contains(key) }) { code.line("@_optimize(none)") }
    }

    private func writeStatics(_ code: inout CodeWriter) {
        let range = "\(message.versions.low)...\(message.versions.high)"
        code.line("public static var validVersions: ClosedRange<Int16> { \(range) }")
        switch message.kind {
        case .request, .response:
            let api = lowerFirst(schema.api?.name ?? "")
            code.line("public static var apiKey: APIKey { .\(api) }")
            if message.kind == .request {
                let response = schema.messages.first { $0.kind == .response }
                code.line("public typealias Response = \(response?.name ?? "")")
            }
        case .key(let type), .value(let type), .record(let type, _):
            code.line("public static var recordType: Int16 { \(type) }")
        case .header, .data: break
        }
        code.line()
    }

    /// Writes the properties, initializers, decoder and encoder.
    private func writeBody(
        _ fields: [Field], _ possible: VersionRange, isTop: Bool, _ code: inout CodeWriter
    ) {
        let fields = fields.map { FieldCode(field: $0, message: message, possible: possible) }
        for field in fields {
            code.documentation(propertyDocumentation(field))
            code.line(
                "public var \(declared(field.field.name)): \(field.type) = \(field.defaultValue)")
        }
        if !fields.isEmpty { code.line() }
        code.line("public init() {}")
        if !fields.isEmpty { writeMemberwise(fields, &code) }
        code.line()
        writeDecoder(fields, possible, isTop, &code)
        code.line()
        writeEncoder(fields, possible, isTop, &code)
        if schema.api != nil, fields.contains(where: { $0.type.hasPrefix("[") }) {
            code.line()
            writeEquality(fields, &code)
        }
    }

    /// Requests and responses are rarely compared, and the synthesized operator would compile an
    /// optimized comparison for each type of array.
    private func writeEquality(_ fields: [FieldCode], _ code: inout CodeWriter) {
        let conditions = fields.map { "a.\($0.field.name) == b.\($0.field.name)" }
        code.line("@_optimize(none)")
        code.block("public static func == (a: Self, b: Self) -> Bool") { code in
            code.line("if \(conditions.joined(separator: ", ")) { true } else { false }")
        }
    }

    private func propertyDocumentation(_ field: FieldCode) -> [String] {
        var lines = field.field.comments
        if field.condition != nil {
            let range = field.field.versions
            let open = range.high >= message.versions.high
            lines.append("Versions \(open ? "\(range.low)+" : range.text).")
        }
        return lines
    }

    private func writeMemberwise(_ fields: [FieldCode], _ code: inout CodeWriter) {
        let parameters = fields.map { "\($0.field.name): \($0.type) = \($0.defaultValue)" }
        code.block("public init(\(parameters.joined(separator: ", ")))") { code in
            for field in fields {
                code.line("self.\(field.field.name) = \(declared(field.field.name))")
            }
        }
    }

    private func writeFlexible(_ body: String, _ code: inout CodeWriter) {
        guard let flexible = message.flexible, body.contains("flexible") else { return }
        let condition = flexible.condition(within: message.versions) ?? "true"
        code.line("let flexible = \(condition)")
    }

    /// Emits `body` for the versions of the struct that have tagged fields.
    private func whenFlexible(
        _ possible: VersionRange, _ code: inout CodeWriter, _ body: (inout CodeWriter) -> Void
    ) {
        switch compactness(of: message, within: possible) {
        case "false": break
        case "true": body(&code)
        default: code.block("if flexible", body)
        }
    }

    // MARK: Decoder

    private func writeDecoder(
        _ fields: [FieldCode], _ possible: VersionRange, _ isTop: Bool, _ code: inout CodeWriter
    ) {
        var body = CodeWriter(like: code)
        for field in fields where field.field.tag == nil {
            let statement = "\(field.name) = try \(field.read)"
            body.line(field.condition.map { "if \($0) { \(statement) }" } ?? statement)
        }
        let tagged = fields.filter { $0.field.tag != nil }
        whenFlexible(possible, &body) { code in
            guard !tagged.isEmpty else { return code.line("try reader.skipTaggedFields()") }
            writeTagReader(tagged, &code)
        }
        writeOptimization(&code)
        code.block(
            "public init(from reader: inout WireReader, version: Int16) throws(WireError)"
        ) { code in
            if isTop { code.line("try Self.check(version)") }
            writeFlexible(body.text, &code)
            code.append(body)
        }
    }

    private func writeTagReader(_ tagged: [FieldCode], _ code: inout CodeWriter) {
        code.line("var previous = -1")
        code.block("for _ in 0..<(try reader.readTaggedFieldCount())") { code in
            code.line("let (tag, size) = try reader.readTag(after: previous)")
            code.line("previous = tag")
            code.line("let end = reader.offset + size")
            code.line("switch tag {")
            for field in tagged {
                let condition = field.condition.map { " where \($0)" } ?? ""
                code.line(
                    "case \(field.field.tag ?? 0)\(condition): \(field.name) = try \(field.read)")
            }
            code.line("default: _ = try reader.take(size)")
            code.line("}")
            code.line("guard reader.offset == end else { throw .badTaggedFields }")
        }
    }

    // MARK: Encoder

    private func writeEncoder(
        _ fields: [FieldCode], _ possible: VersionRange, _ isTop: Bool, _ code: inout CodeWriter
    ) {
        var body = CodeWriter(like: code)
        for field in fields { writeField(field, &body) }
        let tagged = fields.filter { $0.field.tag != nil }
            .sorted { ($0.field.tag ?? 0) < ($1.field.tag ?? 0) }
        whenFlexible(possible, &body) { code in
            guard !tagged.isEmpty else { return code.line("writer.writeUnsignedVarint(0)") }
            writeTags(tagged, &code)
        }
        writeOptimization(&code)
        code.block(
            "public func encode(to writer: inout WireWriter, version: Int16) throws(WireError)"
        ) { code in
            if isTop { code.line("try Self.check(version)") }
            writeFlexible(body.text, &code)
            code.append(body)
        }
    }

    /// Emits code that writes one field, or throws for a value that the version cannot represent.
    private func writeField(_ field: FieldCode, _ code: inout CodeWriter) {
        let rejection = "\(field.differs) { throw unsupportedField(\"\(field.label)\", version) }"
        let isTagged = field.field.tag != nil
        guard let condition = field.condition else {
            if !isTagged { for line in field.writes { code.line(line) } }
            return
        }
        if isTagged {
            if !field.field.isIgnorable { code.line("if !(\(condition)), \(rejection)") }
            return
        }
        let statement = field.writes.joined(separator: "; ")
        let otherwise = field.field.isIgnorable ? "" : " else if \(rejection)"
        code.line("if \(condition) { \(statement) }\(otherwise)")
    }

    private func writeTags(_ tagged: [FieldCode], _ code: inout CodeWriter) {
        code.line("var tags: UInt32 = 0")
        for field in tagged {
            let condition = field.condition.map { "\($0) && " } ?? ""
            code.line("let hasTag\(field.field.tag ?? 0) = \(condition)\(field.differs)")
            code.line("if hasTag\(field.field.tag ?? 0) { tags += 1 }")
        }
        code.line("writer.writeUnsignedVarint(tags)")
        for field in tagged {
            code.block("if hasTag\(field.field.tag ?? 0)") { code in
                code.line("let start = writer.beginTagged(\(field.field.tag ?? 0))")
                for line in field.writes { code.line(line) }
                code.line("writer.endTagged(from: start)")
            }
        }
    }
}
