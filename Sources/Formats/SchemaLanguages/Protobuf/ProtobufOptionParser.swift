import KafkaText

/// Parses options: `option a = 1;` statements and bracketed field options.
extension ProtobufParser {
    mutating func optionStatement() throws(DataError) -> ProtobufOption {
        let option = try option()
        try tokens.expect(";")
        return option
    }

    mutating func bracketedOptions() throws(DataError) -> [ProtobufOption] {
        guard try tokens.take("[") else { return [] }
        var options: [ProtobufOption] = []
        repeat { options.append(try option()) } while try tokens.take(",")
        try tokens.expect("]")
        return options
    }

    private mutating func option() throws(DataError) -> ProtobufOption {
        var name = ""
        var hasMore = true
        while hasMore {
            if try tokens.take("(") {
                name += "(\(try tokens.fullName("the name of an option")))"
                try tokens.expect(")")
            } else {
                name += try tokens.word("an option name")
            }
            // Dots are part of a word, so the name continues if one ends it or starts the next.
            hasMore = name.utf8.last == UInt8(ascii: ".")
            if case .word(let more) = tokens.next, more.hasPrefix(".") { hasMore = true }
        }
        try tokens.expect("=")
        return ProtobufOption(name: name, value: try value(depth: 0))
    }

    private mutating func value(depth: Int) throws(DataError) -> ProtobufOption.Value {
        guard depth < SchemaLimits.depth else {
            throw tokens.error("options are nested deeper than \(SchemaLimits.depth) levels")
        }
        switch tokens.next {
        case .string: return .init(literal: try tokens.literal())
        case .word(let text):
            try tokens.take()
            return .identifier(text)
        case .number(let text):
            try tokens.take()
            return .number(text)
        default: break
        }
        if try tokens.take("-") {
            switch try tokens.take() {
            case .number(let text): return .number("-\(text)")
            case .word(let text): return .identifier("-\(text)")
            default: throw tokens.expected("a number")
            }
        }
        if try tokens.take("+") { return try value(depth: depth + 1) }
        if try tokens.take("{") { return .message(try fields(until: "}", depth: depth)) }
        if try tokens.take("<") { return .message(try fields(until: ">", depth: depth)) }
        guard try tokens.take("[") else { throw tokens.expected("a value") }
        var elements: [ProtobufOption.Value] = []
        while try !tokens.take("]") {
            elements.append(try value(depth: depth + 1))
            _ = try tokens.take(",")
        }
        return .list(elements)
    }

    /// Parses a message in text format. A repeated field name forms a list.
    private mutating func fields(
        until end: Unicode.Scalar, depth: Int
    ) throws(DataError) -> [ProtobufOption.Field] {
        var names: [String] = []
        var values: UTF8Dictionary<[ProtobufOption.Value]> = [:]
        while try !tokens.take(end) {
            let name: String
            if try tokens.take("[") {
                // A type URL instead of an extension's name introduces the content of an `Any`.
                var path = try tokens.fullName("the name of an extension")
                while try tokens.take("/") { path += "/" + (try tokens.fullName("a type name")) }
                name = "[\(path)]"
                try tokens.expect("]")
            } else {
                name = try tokens.word("a field name")
            }
            _ = try tokens.take(":")
            let value = try value(depth: depth + 1)
            if !(try tokens.take(",")) { _ = try tokens.take(";") }
            if values[name] == nil { names.append(name) }
            values[name, default: []].append(value)
        }
        return names.map { name in
            let given = values[name] ?? []
            if given.count == 1 { return .init(name: name, value: given[0]) }
            guard case .list(let first)? = given.first else {
                return .init(name: name, value: .list(given))
            }
            return .init(name: name, value: .list(first + given.dropFirst()))
        }
    }
}
