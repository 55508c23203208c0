import KafkaText

extension ProtobufFile {
    /// Returns whether a schema's text may be a base64 `FileDescriptorProto`: it has no semicolon,
    /// opening brace or space, one of which every `.proto` statement contains.
    static func isSerialized(_ text: String) -> Bool {
        !text.isEmpty && !text.utf8.contains { ";{ ".utf8.contains($0) }
    }

    /// Parses a base64 `FileDescriptorProto`, which Protobuf compilers generate and clients without
    /// the source send. Returns nil for `.proto` source.
    ///
    /// - Parameter codec: returns a codec that knows the custom options of imported files.
    static func reading(
        serialized text: String, budget: SchemaBudget,
        _ codec: () throws(DataError) -> ProtobufCodec
    ) throws(DataError) -> ProtobufFile? {
        guard isSerialized(text), let bytes = Base64.decode(text.javaTrimmed) else { return nil }
        let codec = try codec()
        let json = try codec.read(
            [bytes.indices], of: bytes, as: "google.protobuf.FileDescriptorProto", budget)
        return DescriptorReader(codec: codec, json).file(json)
    }
}

private struct DescriptorReader {
    let codec: ProtobufCodec
    /// Whether fields without presence are unlabeled (proto3), or all singular ones (editions).
    let omitsLabels: Bool

    init(codec: ProtobufCodec, _ file: JSONValue) {
        self.codec = codec
        omitsLabels = ["proto3", "editions"].contains(file.text("syntax"))
    }

    func file(_ json: JSONValue) -> ProtobufFile {
        var file = ProtobufFile()
        file.edition = json["edition"]?.string.map { String($0.dropFirst("EDITION_".count)) }
        // Compilers omit the syntax for proto2.
        if file.edition == nil { file.syntax = json["syntax"]?.string ?? "proto2" }
        if !json.text("package").isEmpty { file.package = json.text("package") }
        let isPublic = Set(json.list("public_dependency").compactMap(\.integer))
        for (index, name) in json.list("dependency").compactMap(\.string).enumerated() {
            if isPublic.contains(index) {
                file.publicImports.append(name)
            } else {
                file.imports.append(name)
            }
        }
        file.optionImports = json.list("option_dependency").compactMap(\.string)
        file.options = options(json, "FileOptions")
        var types = NestedTypes(json.list("message_type").map(message))
        file.enums = json.list("enum_type").map(enumeration)
        file.extensions = extensions(json, &types)
        file.messages = types.remaining
        file.services = json.list("service").map(service)
        return file
    }

    /// The message types of a scope. Those of groups move into their fields.
    private struct NestedTypes {
        private let all: [ProtobufMessage]
        private var unused: UTF8Dictionary<ProtobufMessage>

        init(_ all: [ProtobufMessage]) {
            self.all = all
            unused = UTF8Dictionary(all.map { ($0.name, $0) })
        }

        mutating func take(_ name: String) -> ProtobufMessage? { unused.removeValue(forKey: name) }

        var remaining: [ProtobufMessage] { all.filter { unused[$0.name] != nil } }
    }

    private func extensions(_ json: JSONValue, _ types: inout NestedTypes) -> [ProtobufExtension] {
        json.list("extension").map {
            ProtobufExtension(message: $0.text("extendee"), fields: [field($0, &types)])
        }
        .groupedByMessage
    }

    private func message(_ json: JSONValue) -> ProtobufMessage {
        var message = ProtobufMessage(name: json.text("name"), visibility: json.visibility)
        message.reserved = reservations(json, endsAfter: 1)
        message.options = options(json, "MessageOptions")
        var types = NestedTypes(json.list("nested_type").map(self.message))
        var oneofs = json.list("oneof_decl").map {
            ProtobufOneof(name: $0.text("name"), options: options($0, "OneofOptions"))
        }
        for part in json.list("field") {
            var field = field(part, &types)
            // Add the field to its oneof, unless that is the synthetic one of a proto3 `optional`.
            if let index = part["oneof_index"]?.integer, part["proto3_optional"]?.boolean != true,
                oneofs.indices.contains(index)
            {
                field.label = nil
                if field.group == nil {
                    oneofs[index].fields.append(field)
                } else {
                    oneofs[index].groups.append(field)
                }
            } else if field.group == nil {
                message.fields.append(field)
            } else {
                message.groups.append(field)
            }
        }
        message.oneofs = oneofs.filter { !$0.fields.isEmpty || !$0.groups.isEmpty }
        message.extensionRanges = json.list("extension_range").map { range($0, endsAfter: 1) }
        message.extensions = extensions(json, &types)
        message.messages = types.remaining
        message.enums = json.list("enum_type").map(enumeration)
        return message
    }

    private func field(_ json: JSONValue, _ types: inout NestedTypes) -> ProtobufField {
        let given = json.text("label").dropFirst("LABEL_".count).lowercased()
        var label = ProtobufField.Label(rawValue: given)
        if omitsLabels, label == .optional, json["proto3_optional"]?.boolean != true { label = nil }
        let type =
            json["type_name"]?.string ?? json.text("type").dropFirst("TYPE_".count).lowercased()
        var options = options(json, "FieldOptions")
        if let value = json["default_value"]?.string {
            options.append(.init(name: "default", value: Self.defaultValue(value, of: type)))
        }
        if let name = json["json_name"]?.string {
            options.append(.init(name: "json_name", value: .string(name)))
        }
        var field = ProtobufField(label, type, json.text("name"), json.number("number"), options)
        if json.text("type") == "TYPE_GROUP", !omitsLabels,
            let name = type.split(separator: ".").last, let group = types.take(String(name))
        {
            field.type = group.name
            field.group = group
        }
        return field
    }

    private static func defaultValue(_ text: String, of type: String) -> ProtobufOption.Value {
        guard type == "string" || type == "bytes" else { return .number(text) }
        // The default of a bytes field has C escapes. It is kept as it is if they are invalid.
        guard type == "bytes", let tokens = try? ProtobufTokens("\"\(text)\""),
            case .string(let bytes) = tokens.next
        else { return .string(text) }
        return .init(literal: bytes)
    }

    private func enumeration(_ json: JSONValue) -> ProtobufEnum {
        ProtobufEnum(
            name: json.text("name"), reserved: reservations(json, endsAfter: 0),
            options: options(json, "EnumOptions"),
            constants: json.list("value").map {
                .init(
                    name: $0.text("name"), number: $0.number("number"),
                    options: options($0, "EnumValueOptions"))
            }, visibility: json.visibility)
    }

    private func service(_ json: JSONValue) -> ProtobufService {
        ProtobufService(
            name: json.text("name"), options: options(json, "ServiceOptions"),
            methods: json.list("method").map { method in
                .init(
                    name: method.text("name"), request: method.text("input_type"),
                    streamsRequests: method["client_streaming"]?.boolean ?? false,
                    response: method.text("output_type"),
                    streamsResponses: method["server_streaming"]?.boolean ?? false,
                    options: options(method, "MethodOptions"))
            })
    }

    // MARK: Parts

    /// - Parameter endsAfter: 1 if the end of a range is exclusive, 0 if it is inclusive.
    private func reservations(_ json: JSONValue, endsAfter: Int) -> [ProtobufReservation] {
        json.list("reserved_range").map { range($0, endsAfter: endsAfter) }
            + json.list("reserved_name").map { .init(items: [.name($0.string ?? "")]) }
    }

    private func range(_ json: JSONValue, endsAfter: Int) -> ProtobufReservation {
        let first = json.number("start")
        let last = max(first, json.number("end") - endsAfter)
        return ProtobufReservation(
            items: [first == last ? .number(first) : .range(first...last)],
            options: options(json, "ExtensionRangeOptions"))
    }

    private func options(_ json: JSONValue, _ message: String) -> [ProtobufOption] {
        (json["options"]?.object?.members ?? []).flatMap { member -> [ProtobufOption] in
            // An extension field, named `[name]` in JSON, is the custom option `(name)`.
            let isCustom = member.name.hasPrefix("[")
            let name = isCustom ? "(\(member.name.dropFirst().dropLast()))" : member.name
            let value = value(member, in: "google.protobuf.\(message)")
            // A repeated option is written once for each element.
            guard case .list(let elements) = value else { return [ProtobufOption(name, value)] }
            return elements.map { ProtobufOption(name, $0) }
        }
    }

    private func value(
        _ member: JSONObject.Member, in message: String
    ) -> ProtobufOption.Value {
        let kind = codec.kind(of: member.name, in: message)
        if let elements = member.value.array { return .list(elements.map { value($0, kind) }) }
        return value(member.value, kind)
    }

    private func value(_ json: JSONValue, _ kind: ProtobufLayout.Kind?) -> ProtobufOption.Value {
        switch (json, kind) {
        case (.string(let text), .enumeration?): .identifier(text)
        case (.string(let text), .scalar(.string)?): .string(text)
        case (.string(let text), .scalar(.bytes)?): .init(literal: Base64.decode(text) ?? [])
        case (.string("Infinity"), _): .identifier("inf")
        case (.string("-Infinity"), _): .identifier("-inf")
        case (.string("NaN"), _): .identifier("nan")
        case (.string(let text), _), (.number(let text), _): .number(text)
        case (.boolean(let flag), _): .identifier(flag ? "true" : "false")
        case (.object(let object), .message(let name)?):
            .message(object.members.map { .init(name: $0.name, value: value($0, in: name)) })
        case (.object(let object), .map(_, let kind)?):
            .list(
                object.members.map { member in
                    .message([
                        .init(name: "key", value: .string(member.name)),
                        .init(name: "value", value: value(member.value, kind)),
                    ])
                })
        default: .identifier(json.description)
        }
    }
}

extension JSONValue {
    fileprivate func list(_ name: String) -> [JSONValue] { self[name]?.array ?? [] }
    fileprivate func text(_ name: String) -> String { self[name]?.string ?? "" }
    fileprivate func number(_ name: String) -> Int { self[name]?.integer ?? 0 }
    fileprivate var visibility: ProtobufVisibility? {
        ProtobufVisibility(rawValue: text("visibility").dropFirst("VISIBILITY_".count).lowercased())
    }
}
