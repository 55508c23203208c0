/// Formats a file for storage without comments, in the order and layout of Confluent's registry, so
/// that a schema has exactly one text.
extension ProtobufFile {
    package var canonicalText: String {
        var sections: [String] = []
        var head = ""
        if let syntax { head += "syntax = \"\(syntax)\";\n" }
        if let edition { head += "edition = \(edition.plainlyQuoted);\n" }
        if let package { head += "package \(package);\n" }
        sections.append(
            imports.map { "import \($0.plainlyQuoted);\n" }.joined()
                + publicImports.map { "import public \($0.plainlyQuoted);\n" }.joined()
                + optionImports.map { "import option \($0.plainlyQuoted);\n" }.joined())
        sections.append(options.statements)
        let writer = DeclarationWriter(isEdition: edition != nil)
        sections.append(writer.text(messages, enums))
        sections.append(extensions.map(writer.text).joined())
        sections.append(services.map(\.text).joined())
        return sections.filter { !$0.isEmpty }.reduce(head) { "\($0)\n\($1)" }
    }
}

extension String {
    /// The string with each line indented by two spaces.
    fileprivate var indented: String {
        var bytes: [UInt8] = []
        for byte in utf8 {
            if bytes.isEmpty || bytes.last == 0x0a { bytes += [0x20, 0x20] }
            bytes.append(byte)
        }
        if bytes.last != 0x0a { bytes.append(0x0a) }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// Whether the string is a name without dots.
    fileprivate var isIdentifier: Bool {
        unicodeScalars.first.map { !("0"..."9").contains($0) } == true
            && allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
    }

    /// The string in quotes, escaped only if it could not be parsed otherwise.
    fileprivate var plainlyQuoted: String {
        utf8.contains { "\"\\\n".utf8.contains($0) } ? quoted : "\"\(self)\""
    }

    /// The string as a C-style literal.
    fileprivate var quoted: String {
        var text = "\""
        for scalar in unicodeScalars {
            switch scalar {
            case "\u{07}": text += "\\a"
            case "\u{08}": text += "\\b"
            case "\u{0c}": text += "\\f"
            case "\n": text += "\\n"
            case "\r": text += "\\r"
            case "\t": text += "\\t"
            case "\u{0b}": text += "\\v"
            case "\\", "'", "\"": text += "\\\(scalar)"
            default: text.unicodeScalars.append(scalar)
            }
        }
        return text + "\""
    }
}

/// Formats a `keyword name { … }` block, with a blank line between its non-empty sections.
private func block(_ head: String, _ sections: [String]) -> String {
    let content = sections.filter { !$0.isEmpty }.map { "\n\($0.indented)" }
    return "\(head) {\(content.joined())}\n"
}

/// Formats messages and enums.
private struct DeclarationWriter {
    /// Whether the file has an edition, in which reserved names have no quotes.
    let isEdition: Bool

    func text(_ messages: [ProtobufMessage], _ enums: [ProtobufEnum]) -> String {
        messages.map { text($0, head: "\(prefix($0.visibility))message \($0.name)") }.joined()
            + enums.map(text).joined()
    }

    private func prefix(_ visibility: ProtobufVisibility?) -> String {
        visibility.map { "\($0.rawValue) " } ?? ""
    }

    private func text(_ message: ProtobufMessage, head: String) -> String {
        let max = ProtobufParser.maxNumber
        return block(
            head,
            [
                message.reserved.map { text($0, "reserved", max: max) }.joined(),
                message.options.statements, message.fields.map(text).joined(),
                message.oneofs.map(text).joined(), message.groups.map(text).joined(),
                message.extensionRanges.map { text($0, "extensions", max: max) }.joined(),
                message.extensions.map(text).joined(), text(message.messages, message.enums),
            ])
    }

    private func text(_ type: ProtobufEnum) -> String {
        let constants = type.constants.map { constant in
            "\(constant.name) = \(constant.number)\(constant.options.bracketed);\n"
        }
        // In an enum, no blank line follows the reservations.
        let reserved = type.reserved.map { text($0, "reserved", max: Int(Int32.max)) }
        let content = reserved.joined() + type.options.statements + constants.joined()
        return block("\(prefix(type.visibility))enum \(type.name)", [content])
    }

    private func text(_ field: ProtobufField) -> String {
        // Write the options `default` and `json_name` last.
        let last = ["default", "json_name"]
        let ordered =
            field.options.filter { !last.contains($0.name) }
            + last.flatMap { name in field.options.filter { $0.name == name } }
        let label = field.label.map { "\($0.rawValue) " } ?? ""
        let tail = "= \(field.number)\(ordered.bracketed)"
        guard let group = field.group else {
            return "\(label)\(field.type) \(field.name) \(tail);\n"
        }
        return text(group, head: "\(label)group \(group.name) \(tail)")
    }

    private func text(_ oneof: ProtobufOneof) -> String {
        let parts = [oneof.fields, oneof.groups].map { $0.map(text).joined() }
        return block("oneof \(oneof.name)", [oneof.options.statements] + parts)
    }

    func text(_ extend: ProtobufExtension) -> String {
        block("extend \(extend.message)", [extend.fields.map(text).joined()])
    }

    private func text(_ reservation: ProtobufReservation, _ keyword: String, max: Int) -> String {
        let items = reservation.items.map { item in
            switch item {
            case .name(let name): isEdition && name.isIdentifier ? name : name.plainlyQuoted
            case .number(let number): "\(number)"
            case .range(let range):
                range.upperBound < max || range.lowerBound > max
                    ? "\(range.lowerBound) to \(range.upperBound)" : "\(range.lowerBound) to max"
            }
        }
        return "\(keyword) \(items.joined(separator: ", "))\(reservation.options.bracketed);\n"
    }
}

extension [UInt8] {
    /// The bytes with C escapes for all that is not printable ASCII, as `protoc` writes them.
    var protobufEscaped: String {
        map { byte -> String in
            switch byte {
            case 0x09: return "\\t"
            case 0x0a: return "\\n"
            case 0x0d: return "\\r"
            case 0x22, 0x27, 0x5c: return "\\\(Unicode.Scalar(byte))"
            case 0x20...0x7e: return String(Unicode.Scalar(byte))
            default: return "\\\(byte >> 6)\((byte >> 3) & 7)\(byte & 7)"
            }
        }.joined()
    }
}

extension ProtobufService {
    fileprivate var text: String {
        let methods = methods.map { method in
            let request = (method.streamsRequests ? "stream " : "") + method.request
            let response = (method.streamsResponses ? "stream " : "") + method.response
            let options =
                method.options.isEmpty ? "" : " {\n\(method.options.statements.indented)}"
            return "rpc \(method.name) (\(request)) returns (\(response))\(options);\n"
        }
        return block("service \(name)", [options.statements, methods.joined()])
    }
}

// MARK: Options

extension [ProtobufOption] {
    fileprivate var statements: String { map { "option \($0.text);\n" }.joined() }

    /// The options as they follow a field, with a leading space.
    fileprivate var bracketed: String { isEmpty ? "" : " \(bracketedList(map(\.text)))" }
}

/// Formats a bracketed list. A single element stays on the same line.
private func bracketedList(_ elements: [String]) -> String {
    if elements.count == 1 { return "[\(elements[0])]" }
    return "[\n\(elements.joined(separator: ",\n").indented)]"
}

extension ProtobufOption {
    fileprivate var text: String {
        if case .list(let elements) = value {
            return "\(name) = \(bracketedList(elements.map(\.text)))"
        }
        return "\(name) = \(value.text)"
    }
}

extension ProtobufOption.Value {
    fileprivate var text: String {
        switch self {
        case .string(let text): return text.quoted
        case .bytes(let bytes): return "\"\(bytes.protobufEscaped)\""
        case .number(let text), .identifier(let text): return text
        case .message(let fields):
            let lines = fields.map { "\($0.name): \($0.value.text)" }
            return lines.isEmpty ? "{\n}" : "{\n\(lines.joined(separator: ",\n").indented)}"
        case .list(let elements):
            let lines = elements.map(\.text)
            return lines.isEmpty ? "[\n]" : "[\n\(lines.joined(separator: ",\n").indented)]"
        }
    }
}
