import KafkaText

/// Charges a `SchemaBudget` in advance for the work and memory of building a parsed `.proto` file's
/// canonical text, normalized form, descriptor and codec.
///
/// Those operations cannot throw, and their cost can exceed the size of the file by far: each field
/// repeats the name of its scope, and each line is indented again at every level around it.
struct ProtobufCosts {
    let types: ProtobufTypes
    let budget: SchemaBudget

    /// Returns an upper bound on the work of resolving a type name, in `SchemaBudget` steps.
    static func resolution(of type: String, in scope: String) -> Int {
        let scopes = 1 + scope.utf8.count { $0 == UInt8(ascii: ".") }
        return scopes * (64 + scope.utf8.count + type.utf8.count) / 64
    }

    /// Counts all declarations of a file toward the step and memory limits, or throws beyond them.
    func charge(for file: ProtobufFile) throws(DataError) {
        let scope = file.package ?? ""
        try charge(for: file.options, depth: 0)
        let messages = file.messages + file.extensions.groupTypes
        try charge(for: messages, file.enums, file.extensions, in: scope, depth: 0)
        for service in file.services {
            try charge(for: service.options, depth: 1)
            for method in service.methods {
                try chargeForType(method.request, in: scope, depth: 1)
                try chargeForType(method.response, in: scope, depth: 1)
                try charge(for: method.options, depth: 2)
            }
        }
    }

    private func charge(
        for messages: [ProtobufMessage], _ enums: [ProtobufEnum], _ extensions: [ProtobufExtension],
        in scope: String, depth: Int
    ) throws(DataError) {
        for message in messages { try charge(for: message, in: scope, depth: depth + 1) }
        for type in enums {
            try chargeForLine(type.name, depth: depth)
            try charge(for: type.options, depth: depth + 1)
            try charge(for: type.reserved, depth: depth + 1)
            for constant in type.constants {
                try chargeForLine(constant.name, depth: depth + 1)
                try charge(for: constant.options, depth: depth + 1)
            }
        }
        for extend in extensions {
            // Charge for the extended message's name once per field, as a descriptor repeats it.
            for _ in 0...extend.fields.count {
                try chargeForType(extend.message, in: scope, depth: depth)
            }
            for field in extend.fields { try charge(for: field, in: scope, depth: depth + 1) }
        }
    }

    private func charge(for message: ProtobufMessage, in scope: String, depth: Int)
        throws(DataError)
    {
        let scope = scope.isEmpty ? message.name : "\(scope).\(message.name)"
        try chargeForLine(message.name, depth: depth)
        try charge(for: message.options, depth: depth)
        try charge(for: message.reserved + message.extensionRanges, depth: depth)
        for oneof in message.oneofs {
            try chargeForLine(oneof.name, depth: depth)
            try charge(for: oneof.options, depth: depth + 1)
        }
        for field in message.fieldsAndGroups {
            try charge(for: field, in: scope, depth: depth)
        }
        try charge(
            for: message.nestedMessages, message.enums, message.extensions, in: scope, depth: depth)
    }

    private func charge(for field: ProtobufField, in scope: String, depth: Int) throws(DataError) {
        try budget.allocate(scope.utf8.count)
        try chargeForLine(field.name, depth: depth)
        try chargeForType(field.type, in: scope, depth: depth)
        if ProtobufScalar(rawValue: field.type) == nil,
            let parts = types.mapTypes(of: field, in: scope)
        {
            try chargeForType(parts.key, in: scope, depth: depth)
            try chargeForType(parts.value, in: scope, depth: depth)
        }
        try charge(for: field.options, depth: depth)
    }

    private func chargeForType(_ type: String, in scope: String, depth: Int) throws(DataError) {
        guard ProtobufScalar(rawValue: type) == nil else { return }
        try budget.spend(Self.resolution(of: type, in: scope))
        // Charge for the fully qualified type name, which the normalized schema contains.
        try chargeForText(bytes: scope.utf8.count + type.utf8.count, depth: depth)
    }

    private func charge(for reservations: [ProtobufReservation], depth: Int) throws(DataError) {
        for reservation in reservations {
            // Charge for the options once per reserved item, as the normalized schema repeats them.
            for item in reservation.items {
                let name = if case .name(let name) = item { name } else { "" }
                try chargeForLine(name, depth: depth)
                try charge(for: reservation.options, depth: depth)
            }
        }
    }

    private func charge(for options: [ProtobufOption], depth: Int) throws(DataError) {
        var count = 0
        for option in options {
            // `(a).b.c = 1` is `(a) = { b: { c: 1 } }` in the normalized form and in a descriptor.
            let path = option.name.utf8.count { $0 == UInt8(ascii: ".") }
            count += try charge(for: option.value, option.name, depth: depth, nesting: path)
            try chargeForText(bytes: 2 * path * (16 + 2 * (depth + path)), depth: depth + path)
            // Charge for normalization, which copies the earlier values when it merges an option.
            try budget.spend(count / 8)
        }
    }

    /// Charges the budget for an option's value, and returns the number of values in it, including
    /// nested ones.
    private func charge(
        for value: ProtobufOption.Value, _ name: String, depth: Int, nesting: Int
    ) throws(DataError) -> Int {
        guard nesting < SchemaLimits.depth else {
            throw budget.exceeded("depth limit of \(SchemaLimits.depth) levels in an option")
        }
        try chargeForLine(name, depth: depth + nesting)
        var count = 1
        switch value {
        case .string(let text), .number(let text), .identifier(let text):
            try chargeForText(bytes: text.utf8.count, depth: depth + nesting)
        case .bytes(let bytes): try chargeForText(bytes: 4 * bytes.count, depth: depth + nesting)
        case .message(let fields):
            for field in fields {
                count += try charge(
                    for: field.value, field.name, depth: depth, nesting: nesting + 1)
            }
        case .list(let elements):
            for element in elements {
                count += try charge(for: element, "", depth: depth, nesting: nesting + 1)
            }
        }
        return count
    }

    private func chargeForLine(_ name: String, depth: Int) throws(DataError) {
        try chargeForText(bytes: 32 + 2 * depth + name.utf8.count, depth: depth)
    }

    private func chargeForText(bytes: Int, depth: Int) throws(DataError) {
        try budget.allocate(bytes)
        try budget.spend(1 + bytes * (depth + 1) / 64)
    }
}
