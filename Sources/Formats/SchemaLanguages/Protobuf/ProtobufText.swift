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
                + publicImports.map { "import public \($0.plainlyQuoted);\n" }.joined())
        sections.append(options.statements)
        sections.append(messages.map(\.text).joined() + enums.map(\.text).joined())
        sections.append(extensions.map(\.text).joined())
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

extension ProtobufMessage {
    fileprivate var text: String {
        block(
            "message \(name)",
            [
                reserved.map { $0.text("reserved") }.joined(), options.statements,
                fields.map(\.text).joined(), oneofs.map(\.text).joined(),
                groups.map(\.text).joined(),
                extensionRanges.map { $0.text("extensions") }.joined(),
                extensions.map(\.text).joined(),
                messages.map(\.text).joined() + enums.map(\.text).joined(),
            ])
    }
}

extension ProtobufEnum {
    fileprivate var text: String {
        let constants = constants.map { constant in
            "\(constant.name) = \(constant.number)\(constant.options.bracketed);\n"
        }
        // In an enum, no blank line follows the reservations.
        let content =
            reserved.map { $0.text("reserved") }.joined() + options.statements + constants.joined()
        return block("enum \(name)", [content])
    }
}

extension ProtobufField {
    fileprivate var text: String {
        // Write the options `default` and `json_name` last.
        let last = ["default", "json_name"]
        let ordered =
            options.filter { !last.contains($0.name) }
            + last.flatMap { name in options.filter { $0.name == name } }
        let label = label.map { "\($0.rawValue) " } ?? ""
        return "\(label)\(type) \(name) = \(number)\(ordered.bracketed);\n"
    }
}

extension ProtobufOneof {
    fileprivate var text: String {
        block("oneof \(name)", [options.statements, fields.map(\.text).joined()])
    }
}

extension ProtobufGroup {
    fileprivate var text: String {
        let label = label.map { "\($0.rawValue) " } ?? ""
        return block("\(label)group \(name) = \(number)", [fields.map(\.text).joined()])
    }
}

extension ProtobufExtension {
    fileprivate var text: String { block("extend \(message)", [fields.map(\.text).joined()]) }
}

extension ProtobufReservation {
    fileprivate func text(_ keyword: String) -> String {
        let items = items.map { item in
            switch item {
            case .name(let name): name.plainlyQuoted
            case .number(let number): "\(number)"
            case .range(let range):
                range.upperBound < ProtobufParser.maxNumber
                    || range.lowerBound > ProtobufParser.maxNumber
                    ? "\(range.lowerBound) to \(range.upperBound)" : "\(range.lowerBound) to max"
            }
        }
        return "\(keyword) \(items.joined(separator: ", "))\(options.bracketed);\n"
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
