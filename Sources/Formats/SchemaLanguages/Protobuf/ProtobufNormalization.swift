import KafkaText

extension ProtobufSchema {
    /// The file with fields sorted by number, imports and options sorted by name, and all type
    /// names fully qualified.
    package var normalized: ProtobufSchema {
        ProtobufSchema(ProtobufNormalizer(types: types).normalized(file), self)
    }
}

private struct ProtobufNormalizer {
    let types: ProtobufTypes

    func normalized(_ file: ProtobufFile) -> ProtobufFile {
        var file = file
        // proto2 is the default.
        if file.syntax == "proto2" { file.syntax = nil }
        file.imports = UTF8Set(file.imports).sortedByBytes()
        file.publicImports = UTF8Set(file.publicImports).sortedByBytes()
        file.optionImports = UTF8Set(file.optionImports).sortedByBytes()
        file.options = normalized(file.options)
        let scope = file.package ?? ""
        file.messages = file.messages.map { normalized($0, in: scope) }
        file.enums = file.enums.map(normalized)
        file.extensions = normalized(file.extensions, in: scope)
        file.services = file.services.map { service in
            var service = service
            service.options = normalized(service.options)
            service.methods = service.methods.map { method in
                var method = method
                method.request = fullName(method.request, in: scope)
                method.response = fullName(method.response, in: scope)
                method.options = normalized(method.options)
                return method
            }
            return service
        }
        return file
    }

    private func fullName(_ type: String, in scope: String) -> String {
        if ProtobufScalar(rawValue: type) != nil { return type }
        return types.resolve(type, in: scope).map { ".\($0)" } ?? type
    }

    private func normalized(_ message: ProtobufMessage, in scope: String) -> ProtobufMessage {
        let name = scope.isEmpty ? message.name : "\(scope).\(message.name)"
        var message = message
        message.reserved = normalized(message.reserved)
        message.options = normalized(message.options)
        message.fields = normalized(message.fields, in: name)
        message.oneofs = message.oneofs.filter { $0.firstNumber != nil }.map { oneof in
            var oneof = oneof
            oneof.options = normalized(oneof.options)
            oneof.fields = normalized(oneof.fields, in: name)
            return oneof
        }.sorted { $0.firstNumber ?? 0 < $1.firstNumber ?? 0 }
        message.groups.sort { $0.number < $1.number }
        message.extensionRanges = normalized(message.extensionRanges)
        message.extensions = normalized(message.extensions, in: name)
        message.messages = message.messages.filter { !$0.isMapEntry }.map {
            normalized($0, in: name)
        }
        message.enums = message.enums.map(normalized)
        return message
    }

    private func normalized(_ fields: [ProtobufField], in scope: String) -> [ProtobufField] {
        fields.map { field in
            var field = field
            if let parts = types.mapTypes(of: field, in: scope) {
                field.type = "map<\(parts.key), \(fullName(parts.value, in: scope))>"
                field.label = nil
            } else if field.group == nil {
                field.type = fullName(field.type, in: scope)
            }
            field.options = normalized(field.options)
            return field
        }.sorted { $0.number < $1.number }
    }

    private func normalized(
        _ extensions: [ProtobufExtension], in scope: String
    ) -> [ProtobufExtension] {
        extensions.map {
            ProtobufExtension(message: fullName($0.message, in: scope), fields: $0.fields)
        }
        .groupedByMessage.map {
            ProtobufExtension(message: $0.message, fields: normalized($0.fields, in: scope))
        }
    }

    private func normalized(_ type: ProtobufEnum) -> ProtobufEnum {
        var type = type
        type.reserved = normalized(type.reserved)
        type.options = normalized(type.options)
        type.constants = type.constants.map { constant in
            var constant = constant
            constant.options = normalized(constant.options)
            return constant
        }.sorted { ($0.number, $0.name) < ($1.number, $1.name) }
        return type
    }

    /// Splits reservations into single numbers, ranges and names, with names sorted last.
    private func normalized(_ reservations: [ProtobufReservation]) -> [ProtobufReservation] {
        reservations.flatMap { reservation in
            reservation.items.map { ProtobufReservation(items: [$0], options: reservation.options) }
        }.sorted { $0.sortKey < $1.sortKey }
    }

    // MARK: Options

    /// Sorts options by name and merges the parts of each custom option. For example, the options
    /// `(a).b = 1, (a).c = 2` become `(a) = { b: 1, c: 2 }`.
    private func normalized(_ options: [ProtobufOption]) -> [ProtobufOption] {
        var merged: [ProtobufOption] = []
        for option in options.map(nested) {
            if case .message(let fields) = option.value,
                let index = merged.firstIndex(where: { $0.name == option.name }),
                case .message(let others) = merged[index].value
            {
                merged[index].value = .message(others + fields)
            } else {
                merged.append(option)
            }
        }
        return merged.map { ProtobufOption(name: $0.name, value: sorted($0.value)) }
            .sorted { $0.name < $1.name }
    }

    private func nested(_ option: ProtobufOption) -> ProtobufOption {
        guard option.name.hasPrefix("("), let end = option.name.firstIndex(of: ")") else {
            return option
        }
        let path = option.name[option.name.index(after: end)...].split(separator: ".")
        let value = path.reversed().reduce(option.value) { value, name in
            .message([.init(name: String(name), value: value)])
        }
        return ProtobufOption(name: String(option.name[...end]), value: value)
    }

    private func sorted(_ value: ProtobufOption.Value) -> ProtobufOption.Value {
        switch value {
        case .message(let fields):
            .message(
                fields.map { .init(name: $0.name, value: sorted($0.value)) }
                    .sorted { $0.name < $1.name })
        case .list(let elements) where elements.count == 1: sorted(elements[0])
        case .list(let elements): .list(elements.map(sorted))
        default: value
        }
    }
}

extension ProtobufOneof {
    fileprivate var firstNumber: Int? { (fields.first ?? groups.first)?.number }
}

extension ProtobufReservation {
    fileprivate var sortKey: (Int, UTF8Key) {
        switch items.first {
        case .number(let number)?: (number, "")
        case .range(let range)?: (range.lowerBound, "")
        case .name(let name)?: (.max, UTF8Key(name))
        case nil: (.max, "")
        }
    }
}
