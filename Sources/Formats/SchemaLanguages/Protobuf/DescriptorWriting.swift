import KafkaText
import KafkaWire

/// Writes a schema as a base64 `FileDescriptorProto`: the `serialized` format, which clients
/// without a parser request.
extension ProtobufSchema {
    /// - Throws: `DataError` for an invalid option value or an exceeded limit.
    package func serialized() throws(DataError) -> String {
        let budget = SchemaBudget()
        budget.addInput(bytes: size)
        let types = types.adding(Self.descriptor.types)
        let options = ProtobufOptionWriter(types, Self.descriptor.extensions + extensions, budget)
        let writer = DescriptorWriter(types: types, options: options, isProto3: file.isProto3)
        return Base64.encode(try writer.write(file).bytes)
    }
}

/// Writes the messages of `descriptor.proto`, whose field numbers are in
/// `WellKnownProtobuf.descriptor`.
private struct DescriptorWriter {
    let types: ProtobufTypes
    let options: ProtobufOptionWriter
    let isProto3: Bool

    func write(_ file: ProtobufFile) throws(DataError) -> ProtobufWriter {
        let scope = file.package ?? ""
        var writer = ProtobufWriter()
        if let package = file.package { writer.string(2, package) }
        for name in file.imports + file.publicImports { writer.string(3, name) }
        for message in file.messages + file.extensions.groupTypes {
            writer.message(4, try write(message, in: scope))
        }
        for type in file.enums { writer.message(5, try write(type, in: scope)) }
        for service in file.services { writer.message(6, try write(service, in: scope)) }
        try write(file.extensions, 7, in: scope, to: &writer)
        try options.write(file.options, "File", 8, in: scope, to: &writer)
        for index in file.publicImports.indices { try writer.int32(10, file.imports.count + index) }
        if let edition = file.edition {
            guard let index = ProtobufFeatures.editions.firstIndex(of: edition) else {
                throw DataError("edition \(edition.abbreviated) has no serialized form")
            }
            writer.string(12, "editions")
            try writer.int32(14, 1000 + index)
        } else if isProto3 {
            writer.string(12, "proto3")
        }
        for name in file.optionImports { writer.string(15, name) }
        return writer
    }

    private func fullName(_ type: String, in scope: String) -> String {
        types.resolve(type, in: scope).map { ".\($0)" } ?? type
    }

    private func write(
        _ extensions: [ProtobufExtension], _ number: Int, in scope: String,
        to writer: inout ProtobufWriter
    ) throws(DataError) {
        for extend in extensions {
            let extendee = fullName(extend.message, in: scope)
            for field in extend.fields {
                writer.message(number, try write(field, in: scope, extendee: extendee))
            }
        }
    }

    private func write(
        _ message: ProtobufMessage, in scope: String
    ) throws(DataError) -> ProtobufWriter {
        let name = scope.isEmpty ? message.name : "\(scope).\(message.name)"
        var writer = ProtobufWriter()
        writer.string(1, message.name)
        // Each proto3 optional field gets a synthetic oneof, after the declared ones.
        var oneofs = message.oneofs
        var names = UTF8Set(message.allFields.map(\.name) + oneofs.map(\.name))
        for field in message.fields + message.groups {
            let isOptional = isProto3 && field.label == .optional
            writer.message(2, try write(field, in: name, oneof: isOptional ? oneofs.count : nil))
            guard isOptional else { continue }
            var oneof = field.name.hasPrefix("_") ? field.name : "_\(field.name)"
            while !names.insert(oneof).inserted { oneof = "X\(oneof)" }
            oneofs.append(ProtobufOneof(oneof))
        }
        for (index, oneof) in message.oneofs.enumerated() {
            for field in oneof.fields + oneof.groups {
                writer.message(2, try write(field, in: name, oneof: index))
            }
        }
        // Each map gets a synthetic entry message, after the declared ones.
        for inner in message.nestedMessages + message.fields.compactMap(\.mapEntry) {
            writer.message(3, try write(inner, in: name))
        }
        for type in message.enums { writer.message(4, try write(type, in: name)) }
        try write(message.extensionRanges, 5, endsAfter: 1, in: scope, to: &writer)
        try write(message.extensions, 6, in: name, to: &writer)
        try options.write(message.options, "Message", 7, in: scope, to: &writer)
        for oneof in oneofs {
            var inner = ProtobufWriter()
            inner.string(1, oneof.name)
            try options.write(oneof.options, "Oneof", 2, in: name, to: &inner)
            writer.message(8, inner)
        }
        try write(message.reserved, 9, endsAfter: 1, in: scope, to: &writer)
        if let visibility = message.visibility { writer.varint(11, visibility == .local ? 1 : 2) }
        return writer
    }

    /// The values of `FieldDescriptorProto.Type`.
    private static let typeNumbers: [ProtobufScalar: UInt64] = [
        .double: 1, .float: 2, .int64: 3, .uint64: 4, .int32: 5, .fixed64: 6, .fixed32: 7, .bool: 8,
        .string: 9, .bytes: 12, .uint32: 13, .sfixed32: 15, .sfixed64: 16, .sint32: 17, .sint64: 18,
    ]
    private static let groupType: UInt64 = 10
    private static let messageType: UInt64 = 11
    private static let enumType: UInt64 = 14

    private func write(
        _ field: ProtobufField, in scope: String, extendee: String? = nil, oneof: Int? = nil
    ) throws(DataError) -> ProtobufWriter {
        var writer = ProtobufWriter()
        writer.string(1, field.name)
        if let extendee { writer.string(2, extendee) }
        try writer.int32(3, field.number)
        let entry = field.mapEntry
        writer.varint(
            4, entry != nil || field.label == .repeated ? 3 : field.label == .required ? 2 : 1)
        let scalar = ProtobufScalar(rawValue: field.type)
        if let number = scalar.flatMap({ Self.typeNumbers[$0] }) {
            writer.varint(5, number)
        } else {
            let name = entry.map { ".\(scope).\($0.name)" } ?? fullName(field.type, in: scope)
            let isEnum = types[String(name.dropFirst())]?.constants != nil
            writer.varint(
                5, isEnum ? Self.enumType : field.group == nil ? Self.messageType : Self.groupType)
            writer.string(6, name)
        }
        if let value = field.option("default") { writer.data(7, Self.text(default: value, scalar)) }
        let rest = field.options.filter { $0.name != "default" && $0.name != "json_name" }
        try options.write(rest, "Field", 8, in: scope, to: &writer)
        if let oneof { try writer.int32(9, oneof) }
        if let name = field.option("json_name")?.literal { writer.data(10, name) }
        if isProto3, field.label == .optional { writer.varint(17, 1) }
        return writer
    }

    /// Returns a field's `default_value`, in which bytes are escaped and integers are decimal.
    private static func text(default value: ProtobufOption.Value, _ type: ProtobufScalar?)
        -> [UInt8]
    {
        if let bytes = value.literal {
            return type == .bytes ? Array(bytes.protobufEscaped.utf8) : bytes
        }
        if let integer = value.integer { return Array("\(integer)".utf8) }
        switch value {
        case .number(let text), .identifier(let text): return Array(text.utf8)
        default: return []
        }
    }

    private func write(_ type: ProtobufEnum, in scope: String) throws(DataError) -> ProtobufWriter {
        var writer = ProtobufWriter()
        writer.string(1, type.name)
        for constant in type.constants {
            var inner = ProtobufWriter()
            inner.string(1, constant.name)
            try inner.int32(2, constant.number)
            try options.write(constant.options, "EnumValue", 3, in: scope, to: &inner)
            writer.message(2, inner)
        }
        try options.write(type.options, "Enum", 3, in: scope, to: &writer)
        try write(type.reserved, 4, endsAfter: 0, in: scope, to: &writer)
        if let visibility = type.visibility { writer.varint(6, visibility == .local ? 1 : 2) }
        return writer
    }

    private func write(
        _ service: ProtobufService, in scope: String
    ) throws(DataError) -> ProtobufWriter {
        var writer = ProtobufWriter()
        writer.string(1, service.name)
        for method in service.methods {
            var inner = ProtobufWriter()
            inner.string(1, method.name)
            inner.string(2, fullName(method.request, in: scope))
            inner.string(3, fullName(method.response, in: scope))
            try options.write(method.options, "Method", 4, in: scope, to: &inner)
            if method.streamsRequests { inner.varint(5, 1) }
            if method.streamsResponses { inner.varint(6, 1) }
            writer.message(2, inner)
        }
        try options.write(service.options, "Service", 3, in: scope, to: &writer)
        return writer
    }

    /// Writes ranges to the field `number`, and reserved names to the next one.
    ///
    /// - Parameter endsAfter: 1 if the end of a range is exclusive, 0 if it is inclusive.
    private func write(
        _ reservations: [ProtobufReservation], _ number: Int, endsAfter: Int128, in scope: String,
        to writer: inout ProtobufWriter
    ) throws(DataError) {
        var names: [String] = []
        for reservation in reservations {
            for item in reservation.items {
                let range: ClosedRange<Int>
                switch item {
                case .number(let only): range = only...only
                case .range(let given): range = given
                case .name(let name):
                    names.append(name)
                    continue
                }
                var inner = ProtobufWriter()
                try inner.int32(1, range.lowerBound)
                try inner.int32(2, Int128(range.upperBound) + endsAfter)
                try options.write(reservation.options, "ExtensionRange", 3, in: scope, to: &inner)
                writer.message(number, inner)
            }
        }
        for name in names { writer.string(number + 1, name) }
    }
}

extension ProtobufField {
    /// The message that a compiler generates for a map field.
    fileprivate var mapEntry: ProtobufMessage? {
        guard let types = mapTypes else { return nil }
        let name = ProtobufLayout.jsonName(self.name)
        var entry = ProtobufMessage(name.prefix(1).uppercased() + name.dropFirst() + "Entry")
        let features = options.filter { $0.name.hasPrefix("features") }
        entry.fields = [
            ProtobufField(nil, types.key, "key", 1, features),
            ProtobufField(nil, types.value, "value", 2, features),
        ]
        entry.options = [ProtobufOption("map_entry", .identifier("true"))]
        return entry
    }
}

extension ProtobufWriter {
    fileprivate mutating func int32(_ field: Int, _ value: some BinaryInteger) throws(DataError) {
        guard let value = Int32(exactly: value) else {
            throw DataError("\(value) is not a valid int32")
        }
        varint(field, UInt64(bitPattern: Int64(value)))
    }
}
