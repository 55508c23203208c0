import KafkaText

/// Charges a parsed file for its canonical text, normalized form, descriptor and codec.
///
/// Those operations cannot throw, and their cost can exceed the size of the file by far: each field
/// repeats the name of its scope, and each line is indented again at every level around it.
struct ProtobufCosts {
    let types: ProtobufTypes
    let budget: SchemaBudget

    /// Returns the steps that `ProtobufTypes.resolve` takes at most.
    static func resolution(of type: String, in scope: String) -> Int {
        let scopes = 1 + scope.utf8.count { $0 == UInt8(ascii: ".") }
        return scopes * (64 + scope.utf8.count + type.utf8.count) / 64
    }

    /// Charges for all declarations of a file.
    func pay(for file: ProtobufFile) throws(DataError) {
        let scope = file.package ?? ""
        try pay(for: file.options, depth: 0)
        try pay(for: file.messages, file.enums, file.extensions, in: scope, depth: 0)
        for service in file.services {
            try pay(for: service.options, depth: 1)
            for method in service.methods {
                try payForType(method.request, in: scope, depth: 1)
                try payForType(method.response, in: scope, depth: 1)
                try pay(for: method.options, depth: 2)
            }
        }
    }

    private func pay(
        for messages: [ProtobufMessage], _ enums: [ProtobufEnum], _ extensions: [ProtobufExtension],
        in scope: String, depth: Int
    ) throws(DataError) {
        for message in messages { try pay(for: message, in: scope, depth: depth + 1) }
        for type in enums {
            try payForLine(type.name, depth: depth)
            try pay(for: type.options, depth: depth + 1)
            try pay(for: type.reserved, depth: depth + 1)
            for constant in type.constants {
                try payForLine(constant.name, depth: depth + 1)
                try pay(for: constant.options, depth: depth + 1)
            }
        }
        for extend in extensions {
            // A descriptor names the extended message once for each field.
            for _ in 0...extend.fields.count {
                try payForType(extend.message, in: scope, depth: depth)
            }
            for field in extend.fields { try pay(for: field, in: scope, depth: depth + 1) }
        }
    }

    private func pay(for message: ProtobufMessage, in scope: String, depth: Int) throws(DataError) {
        let scope = scope.isEmpty ? message.name : "\(scope).\(message.name)"
        try payForLine(message.name, depth: depth)
        try pay(for: message.options, depth: depth)
        try pay(for: message.reserved + message.extensionRanges, depth: depth)
        for oneof in message.oneofs {
            try payForLine(oneof.name, depth: depth)
            try pay(for: oneof.options, depth: depth + 1)
        }
        for group in message.groups { try payForLine(group.name, depth: depth) }
        for field in message.allFields + message.groups.flatMap(\.fields) {
            try pay(for: field, in: scope, depth: depth)
        }
        try pay(for: message.messages, message.enums, message.extensions, in: scope, depth: depth)
    }

    private func pay(for field: ProtobufField, in scope: String, depth: Int) throws(DataError) {
        try budget.allocate(scope.utf8.count)
        try payForLine(field.name, depth: depth)
        try payForType(field.type, in: scope, depth: depth)
        if ProtobufScalar(rawValue: field.type) == nil,
            let parts = types.mapTypes(of: field, in: scope)
        {
            try payForType(parts.key, in: scope, depth: depth)
            try payForType(parts.value, in: scope, depth: depth)
        }
        try pay(for: field.options, depth: depth)
    }

    private func payForType(_ type: String, in scope: String, depth: Int) throws(DataError) {
        guard ProtobufScalar(rawValue: type) == nil else { return }
        try budget.spend(Self.resolution(of: type, in: scope))
        // The normalized form has the full name.
        try payForText(bytes: scope.utf8.count + type.utf8.count, depth: depth)
    }

    private func pay(for reservations: [ProtobufReservation], depth: Int) throws(DataError) {
        for reservation in reservations {
            // The normalized form repeats the options for each item.
            for item in reservation.items {
                let name = if case .name(let name) = item { name } else { "" }
                try payForLine(name, depth: depth)
                try pay(for: reservation.options, depth: depth)
            }
        }
    }

    private func pay(for options: [ProtobufOption], depth: Int) throws(DataError) {
        var count = 0
        for option in options {
            // `(a).b.c = 1` is `(a) = { b: { c: 1 } }` in the normalized form and in a descriptor.
            let path = option.name.utf8.count { $0 == UInt8(ascii: ".") }
            count += try pay(for: option.value, option.name, depth: depth, nesting: path)
            try payForText(bytes: 2 * path * (16 + 2 * (depth + path)), depth: depth + path)
            // Merging an option copies the earlier ones.
            try budget.spend(count / 8)
        }
    }

    /// Returns the number of values.
    private func pay(
        for value: ProtobufOption.Value, _ name: String, depth: Int, nesting: Int
    ) throws(DataError) -> Int {
        guard nesting < SchemaLimits.depth else {
            throw budget.exceeded("depth limit of \(SchemaLimits.depth) levels in an option")
        }
        try payForLine(name, depth: depth + nesting)
        var count = 1
        switch value {
        case .string(let text), .number(let text), .identifier(let text):
            try payForText(bytes: text.utf8.count, depth: depth + nesting)
        case .message(let fields):
            for field in fields {
                count += try pay(for: field.value, field.name, depth: depth, nesting: nesting + 1)
            }
        case .list(let elements):
            for element in elements {
                count += try pay(for: element, "", depth: depth, nesting: nesting + 1)
            }
        }
        return count
    }

    private func payForLine(_ name: String, depth: Int) throws(DataError) {
        try payForText(bytes: 32 + 2 * depth + name.utf8.count, depth: depth)
    }

    private func payForText(bytes: Int, depth: Int) throws(DataError) {
        try budget.allocate(bytes)
        try budget.spend(1 + bytes * (depth + 1) / 64)
    }
}
