import KafkaText
import KafkaWire

/// Parses the source of a `.proto` file.
struct ProtobufParser {
    /// The maximum field number.
    static let maxNumber = ProtobufReader.maxFieldNumber

    var tokens: ProtobufTokens

    static func parse(_ text: String) throws(DataError) -> ProtobufFile {
        var parser = ProtobufParser(tokens: try ProtobufTokens(text))
        return try parser.file()
    }

    private mutating func file() throws(DataError) -> ProtobufFile {
        var file = ProtobufFile()
        while tokens.next != .end {
            if try tokens.take(";") { continue }
            // Save the position for a possible error. Building the error now would be slow, because
            // that counts the preceding lines.
            let start = tokens
            let visibility = try visibility()
            switch try tokens.word("syntax, package, import, option, message or enum") {
            case "syntax":
                try tokens.expect("=")
                let syntax = try tokens.string()
                guard ["proto2", "proto3"].contains(syntax) else {
                    throw tokens.error("the syntax must be proto2 or proto3, got \(syntax)")
                }
                file.syntax = syntax
                try tokens.expect(";")
            case "edition":
                try tokens.expect("=")
                file.edition = try tokens.string()
                try tokens.expect(";")
            case "package":
                file.package = try tokens.fullName("a package name")
                try tokens.expect(";")
            case "import": try readImport(into: &file)
            case "option": file.options.append(try optionStatement())
            case "message": file.messages.append(try message(visibility, depth: 0))
            case "enum": file.enums.append(try enumeration(visibility))
            case "extend": file.extensions.append(try extend(depth: 0))
            case "service": file.services.append(try service())
            default:
                throw start.expected(
                    "syntax, package, import, option, message, enum, service or extend")
            }
        }
        return file
    }

    private mutating func readImport(into file: inout ProtobufFile) throws(DataError) {
        if try tokens.take(word: "public") {
            file.publicImports.append(try tokens.string())
        } else if try tokens.take(word: "option") {
            file.optionImports.append(try tokens.string())
        } else {
            _ = try tokens.take(word: "weak")
            file.imports.append(try tokens.string())
        }
        try tokens.expect(";")
    }

    // MARK: Messages

    /// Consumes `export` or `local` if a message or enum follows it.
    private mutating func visibility() throws(DataError) -> ProtobufVisibility? {
        guard case .word(let word) = tokens.next,
            let visibility = ProtobufVisibility(rawValue: word)
        else { return nil }
        // These words are also valid type names, as in the field `local message = 1;`.
        var ahead = tokens
        try ahead.take()
        let declaration = ahead
        guard [.word("message"), .word("enum")].contains(try ahead.take()), case .word = ahead.next
        else { return nil }
        tokens = declaration
        return visibility
    }

    private mutating func message(
        _ visibility: ProtobufVisibility?, depth: Int
    ) throws(DataError) -> ProtobufMessage {
        var message = try body(of: try tokens.word("a message name"), depth: depth)
        message.visibility = visibility
        return message
    }

    /// Parses the declarations of a message or group, in braces.
    private mutating func body(of name: String, depth: Int) throws(DataError) -> ProtobufMessage {
        guard depth < SchemaLimits.depth else {
            throw tokens.error("messages are nested deeper than \(SchemaLimits.depth) levels")
        }
        var message = ProtobufMessage(name: name)
        try tokens.expect("{")
        while try !tokens.take("}") {
            if try tokens.take(";") { continue }
            let visibility = try visibility()
            let word = try tokens.word("a field or '}'")
            switch word {
            case "message": message.messages.append(try self.message(visibility, depth: depth + 1))
            case "enum": message.enums.append(try enumeration(visibility))
            case "extend": message.extensions.append(try extend(depth: depth + 1))
            case "oneof": message.oneofs.append(try oneof(depth: depth + 1))
            case "option": message.options.append(try optionStatement())
            case "reserved": message.reserved.append(try reservation(max: Self.maxNumber))
            case "extensions": message.extensionRanges.append(try reservation(max: Self.maxNumber))
            default:
                let field = try field(startingWith: word, depth: depth + 1)
                if field.group == nil {
                    message.fields.append(field)
                } else {
                    message.groups.append(field)
                }
            }
        }
        return message
    }

    /// Parses a field or group whose first word has been consumed.
    private mutating func field(
        startingWith word: String, mayHaveLabel: Bool = true, depth: Int
    ) throws(DataError) -> ProtobufField {
        let label = mayHaveLabel ? ProtobufField.Label(rawValue: word) : nil
        var type = try tokens.fullName(
            startingWith: label == nil ? word : try tokens.word("a field type"))
        if type == "map", try tokens.take("<") {
            let key = try tokens.word("a map key type")
            try tokens.expect(",")
            let value = try tokens.fullName("a map value type")
            try tokens.expect(">")
            type = "map<\(key), \(value)>"
        }
        let name = try tokens.word("a field name")
        try tokens.expect("=")
        let number = try tokens.integer("the number of field \(name)")
        var field = ProtobufField(label, type, name, number, try bracketedOptions())
        if type == "group", tokens.next == .symbol(UInt8(ascii: "{")) {
            field.type = name
            field.name = name.lowercased()
            field.group = try body(of: name, depth: depth)
        } else {
            try tokens.expect(";")
        }
        return field
    }

    private mutating func oneof(depth: Int) throws(DataError) -> ProtobufOneof {
        var oneof = ProtobufOneof(name: try tokens.word("a oneof name"))
        try tokens.expect("{")
        while try !tokens.take("}") {
            if try tokens.take(";") { continue }
            let word = try tokens.word("a field or '}'")
            guard word != "option" else {
                oneof.options.append(try optionStatement())
                continue
            }
            let field = try field(startingWith: word, mayHaveLabel: false, depth: depth)
            if field.group == nil { oneof.fields.append(field) } else { oneof.groups.append(field) }
        }
        return oneof
    }

    private mutating func extend(depth: Int) throws(DataError) -> ProtobufExtension {
        var extend = ProtobufExtension(message: try tokens.fullName("a message name"))
        try tokens.expect("{")
        while try !tokens.take("}") {
            if try tokens.take(";") { continue }
            let word = try tokens.word("a field or '}'")
            extend.fields.append(try field(startingWith: word, depth: depth))
        }
        return extend
    }

    /// - Parameter max: the number that `max` stands for.
    private mutating func reservation(max: Int) throws(DataError) -> ProtobufReservation {
        var reservation = ProtobufReservation(items: [])
        repeat {
            switch tokens.next {
            case .string: reservation.items.append(.name(try tokens.string()))
            case .word(let name):
                try tokens.take()
                reservation.items.append(.name(name))
            default:
                let first = try tokens.integer("a number or a name")
                guard try tokens.take(word: "to") else {
                    reservation.items.append(.number(first))
                    continue
                }
                let last =
                    try tokens.take(word: "max")
                    ? max : try tokens.integer("the end of a range")
                guard first <= last else {
                    throw tokens.error("the range \(first) to \(last) ends before it starts")
                }
                reservation.items.append(.range(first...last))
            }
        } while try tokens.take(",")
        reservation.options = try bracketedOptions()
        try tokens.expect(";")
        return reservation
    }

    // MARK: Enums and services

    private mutating func enumeration(
        _ visibility: ProtobufVisibility?
    ) throws(DataError) -> ProtobufEnum {
        var type = ProtobufEnum(name: try tokens.word("an enum name"), visibility: visibility)
        try tokens.expect("{")
        while try !tokens.take("}") {
            if try tokens.take(";") { continue }
            let name = try tokens.word("an enum value or '}'")
            if name == "option", tokens.next != .symbol(UInt8(ascii: "=")) {
                type.options.append(try optionStatement())
            } else if name == "reserved", tokens.next != .symbol(UInt8(ascii: "=")) {
                type.reserved.append(try reservation(max: Int(Int32.max)))
            } else {
                try tokens.expect("=")
                let number = try tokens.integer("the number of \(name)")
                let options = try bracketedOptions()
                try tokens.expect(";")
                type.constants.append(.init(name: name, number: number, options: options))
            }
        }
        return type
    }

    private mutating func service() throws(DataError) -> ProtobufService {
        var service = ProtobufService(name: try tokens.word("a service name"))
        try tokens.expect("{")
        while try !tokens.take("}") {
            if try tokens.take(";") { continue }
            switch try tokens.word("rpc, option or '}'") {
            case "option": service.options.append(try optionStatement())
            case "rpc": service.methods.append(try method())
            default: throw tokens.expected("rpc, option or '}'")
            }
        }
        return service
    }

    private mutating func method() throws(DataError) -> ProtobufService.Method {
        let name = try tokens.word("a method name")
        let request = try messageType()
        guard try tokens.take(word: "returns") else { throw tokens.expected("returns") }
        let response = try messageType()
        var method = ProtobufService.Method(
            name: name, request: request.type, streamsRequests: request.isStream,
            response: response.type, streamsResponses: response.isStream)
        if try tokens.take("{") {
            while try !tokens.take("}") {
                if try tokens.take(";") { continue }
                guard try tokens.take(word: "option") else {
                    throw tokens.expected("option or '}'")
                }
                method.options.append(try optionStatement())
            }
            _ = try tokens.take(";")
        } else {
            try tokens.expect(";")
        }
        return method
    }

    private mutating func messageType() throws(DataError) -> (type: String, isStream: Bool) {
        try tokens.expect("(")
        var type = try tokens.word("a message type")
        let isStream = type == "stream" && tokens.next != .symbol(UInt8(ascii: ")"))
        if isStream { type = try tokens.word("a message type") }
        type = try tokens.fullName(startingWith: type)
        try tokens.expect(")")
        return (type, isStream)
    }
}
