import KafkaText

/// Writes a schema as a base64 `FileDescriptorProto`: the `serialized` format, which clients
/// without a parser request.
extension ProtobufSchema {
    /// - Throws: `DataError` for an invalid option value.
    package func serialized() throws(DataError) -> String {
        let codec = ProtobufCodec(merging(Self.descriptor), isPlain: true)
        let writer = DescriptorWriter(types: types, isProto3: file.isProto3)
        let json = writer.json(file)
        return Base64.encode(try codec.encode(json, as: "google.protobuf.FileDescriptorProto"))
    }
}

private struct DescriptorWriter {
    let types: ProtobufTypes
    let isProto3: Bool

    /// Returns nil for an empty list, so that the field is omitted.
    private func list(_ elements: [JSONValue]) -> JSONValue? {
        elements.isEmpty ? nil : .array(elements)
    }

    func json(_ file: ProtobufFile) -> JSONValue {
        let scope = file.package ?? ""
        let imports = file.imports + file.publicImports
        return .members([
            "package": file.package.map(JSONValue.string),
            "dependency": list(imports.map(JSONValue.string)),
            "public_dependency": list(
                (file.imports.count..<imports.count).map { JSONValue.integer($0) }),
            "message_type": list(file.messages.map { json($0, in: scope) }),
            "enum_type": list(file.enums.map(json)),
            "service": list(file.services.map { json($0, in: scope) }),
            "extension": extensions(file.extensions, in: scope),
            "options": options(file.options, of: "FileOptions"),
            "syntax": file.edition == nil
                ? file.isProto3 ? .string("proto3") : nil : .string("editions"),
            "edition": file.edition.map { .string("EDITION_\($0)") },
        ])
    }

    private func extensions(_ extensions: [ProtobufExtension], in scope: String) -> JSONValue? {
        list(
            extensions.flatMap { extend in
                extend.fields.map { field in
                    var json = json(field, in: scope)
                    json["extendee"] = .string(fullName(extend.message, in: scope))
                    return .object(json)
                }
            })
    }

    private func fullName(_ type: String, in scope: String) -> String {
        types.resolve(type, in: scope).map { ".\($0)" } ?? type
    }

    private func json(_ message: ProtobufMessage, in scope: String) -> JSONValue {
        let name = scope.isEmpty ? message.name : "\(scope).\(message.name)"
        var fields = message.fields.map { json($0, in: name) }
        var oneofs = message.oneofs.map(\.name)
        for (index, oneof) in message.oneofs.enumerated() {
            fields += oneof.fields.map { field in
                var json = json(field, in: name)
                json["oneof_index"] = .integer(index)
                return json
            }
        }
        // Each proto3 optional field gets a synthetic oneof, after the declared ones.
        for (index, field) in message.fields.enumerated() where isProto3 && field.label == .optional
        {
            fields[index]["oneof_index"] = .integer(oneofs.count)
            fields[index]["proto3_optional"] = .boolean(true)
            oneofs.append("_\(field.name)")
        }
        // Each map gets a synthetic entry message, after the declared ones.
        let entries = message.fields.compactMap { entry($0, in: name) }
        return .members([
            "name": .string(message.name), "field": list(fields.map(JSONValue.object)),
            "nested_type": list(message.messages.map { json($0, in: name) } + entries),
            "enum_type": list(message.enums.map(json)),
            "extension_range": list(ranges(message.extensionRanges, endsAfter: 1)),
            "extension": extensions(message.extensions, in: name),
            "options": options(message.options, of: "MessageOptions"),
            "oneof_decl": list(oneofs.map { .members(["name": .string($0)]) }),
            "reserved_range": list(ranges(message.reserved, endsAfter: 1)),
            "reserved_name": list(names(message.reserved)),
        ])
    }

    private func entryName(_ field: ProtobufField) -> String {
        let name = ProtobufLayout.jsonName(field.name)
        return name.prefix(1).uppercased() + name.dropFirst() + "Entry"
    }

    private func entry(_ field: ProtobufField, in scope: String) -> JSONValue? {
        guard let types = field.mapTypes else { return nil }
        let key = json(ProtobufField(type: types.key, name: "key", number: 1), in: scope)
        let value = json(ProtobufField(type: types.value, name: "value", number: 2), in: scope)
        return .members([
            "name": .string(entryName(field)), "field": .array([.object(key), .object(value)]),
            "options": .members(["map_entry": .boolean(true)]),
        ])
    }

    private func json(_ field: ProtobufField, in scope: String) -> JSONObject {
        var type = field.type.uppercased()
        var typeName: String?
        if field.mapTypes != nil {
            type = "MESSAGE"
            typeName = ".\(scope).\(entryName(field))"
        } else if ProtobufScalar(rawValue: field.type) == nil {
            typeName = fullName(field.type, in: scope)
            type = "MESSAGE"
            if let name = types.resolve(field.type, in: scope),
                case .enumeration? = types[name]?.kind
            {
                type = "ENUM"
            }
        }
        let label = field.mapTypes == nil ? field.label ?? .optional : .repeated
        let json = JSONValue.members([
            "name": .string(field.name), "number": .integer(field.number),
            "label": .string("LABEL_\(label.rawValue.uppercased())"),
            "type": .string("TYPE_\(type)"), "type_name": typeName.map(JSONValue.string),
            "default_value": field.option("default").map { .string($0.plainText) },
            "json_name": field.option("json_name").map { .string($0.plainText) },
            "options": options(
                field.options.filter { !["default", "json_name"].contains($0.name) },
                of: "FieldOptions"),
        ])
        return json.object ?? JSONObject()
    }

    private func json(_ type: ProtobufEnum) -> JSONValue {
        .members([
            "name": .string(type.name),
            "value": list(
                type.constants.map { constant in
                    .members([
                        "name": .string(constant.name), "number": .integer(constant.number),
                        "options": options(constant.options, of: "EnumValueOptions"),
                    ])
                }),
            "options": options(type.options, of: "EnumOptions"),
            "reserved_range": list(ranges(type.reserved, endsAfter: 0)),
            "reserved_name": list(names(type.reserved)),
        ])
    }

    private func json(_ service: ProtobufService, in scope: String) -> JSONValue {
        .members([
            "name": .string(service.name),
            "method": list(
                service.methods.map { method in
                    .members([
                        "name": .string(method.name),
                        "input_type": .string(fullName(method.request, in: scope)),
                        "output_type": .string(fullName(method.response, in: scope)),
                        "options": options(method.options, of: "MethodOptions"),
                        "client_streaming": method.streamsRequests ? .boolean(true) : nil,
                        "server_streaming": method.streamsResponses ? .boolean(true) : nil,
                    ])
                }),
            "options": options(service.options, of: "ServiceOptions"),
        ])
    }

    // MARK: Parts

    private func ranges(_ reservations: [ProtobufReservation], endsAfter: Int) -> [JSONValue] {
        reservations.flatMap(\.items).compactMap { item in
            let range: ClosedRange<Int>
            switch item {
            case .name: return nil
            case .number(let number): range = number...number
            case .range(let given): range = given
            }
            return .members([
                "start": .integer(range.lowerBound),
                "end": .integer(Int128(range.upperBound) + Int128(endsAfter)),
            ])
        }
    }

    private func names(_ reservations: [ProtobufReservation]) -> [JSONValue] {
        reservations.flatMap(\.items).compactMap { item in
            if case .name(let name) = item { .string(name) } else { nil }
        }
    }

    /// Returns options as fields of their options message, omitting those that no file defines.
    private func options(_ options: [ProtobufOption], of message: String) -> JSONValue? {
        var object = JSONObject()
        for option in options where isKnown(option, of: message) {
            var path = option.name.split(separator: ".").map(String.init)
            if option.name.hasPrefix("("), let end = option.name.firstIndex(of: ")") {
                // The name of a custom option may itself contain dots.
                let name = option.name[option.name.index(after: option.name.startIndex)..<end]
                let rest = option.name[option.name.index(after: end)...].split(separator: ".")
                path = ["[\(name)]"] + rest.map(String.init)
            }
            object = Self.set(path[...], option.value.json, in: object)
        }
        return object.isEmpty ? nil : .object(object)
    }

    private func isKnown(_ option: ProtobufOption, of message: String) -> Bool {
        !option.name.hasPrefix("(") || types["google.protobuf.\(message)"] != nil
    }

    private static func set(
        _ path: ArraySlice<String>, _ value: JSONValue, in object: JSONObject
    ) -> JSONObject {
        guard let name = path.first else { return object }
        var object = object
        let rest = path.dropFirst()
        object[name] =
            rest.isEmpty
            ? value : .object(set(rest, value, in: object[name]?.object ?? JSONObject()))
        return object
    }
}

extension ProtobufOption.Value {
    /// The value without quotes.
    fileprivate var plainText: String {
        switch self {
        case .string(let text), .number(let text), .identifier(let text): text
        default: ""
        }
    }

    fileprivate var json: JSONValue {
        switch self {
        case .string(let text): .string(text)
        case .number(let text): .number(text)
        case .identifier(let text): Bool(text).map(JSONValue.boolean) ?? .string(text)
        case .list(let elements): .array(elements.map(\.json))
        case .message(let fields): .object(JSONObject(fields.map { ($0.name, $0.value.json) }))
        }
    }
}
