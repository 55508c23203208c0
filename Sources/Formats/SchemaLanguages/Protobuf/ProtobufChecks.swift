import KafkaText
import KafkaWire

/// Semantic checks on a file, limited to errors that would affect its users.
struct ProtobufChecks {
    let types: ProtobufTypes
    let budget: SchemaBudget

    func check(_ file: ProtobufFile) throws(DataError) {
        let scope = file.package ?? ""
        if let edition = file.edition, !ProtobufFeatures.editions.contains(edition) {
            throw DataError(
                "edition \(edition.abbreviated) is not supported; use "
                    + ProtobufFeatures.editions.joined(separator: " or "))
        }
        try checkNames(file.messages.map(\.name) + file.enums.map(\.name), in: "the file")
        for message in file.messages { try check(message, in: scope, file) }
        for type in file.enums { try check(type, file) }
        for service in file.services {
            for method in service.methods {
                for type in [method.request, method.response] {
                    try checkType(type, in: scope, "method \(service.name).\(method.name)")
                }
            }
        }
    }

    private func checkNames(_ names: [String], in location: String) throws(DataError) {
        var seen = UTF8Set()
        for name in names where !seen.insert(name).inserted {
            throw DataError("\(name) is defined twice in \(location)")
        }
    }

    private func checkType(
        _ type: String, in scope: String, _ user: @autoclosure () -> String
    ) throws(DataError) {
        guard types.resolve(type, in: scope) == nil else { return }
        throw DataError(
            "\(user()) has the type \(type), which is neither defined in this file nor "
                + "in one that it imports")
    }

    private func check(
        _ message: ProtobufMessage, in scope: String, _ file: ProtobufFile
    ) throws(DataError) {
        let name = scope.isEmpty ? message.name : "\(scope).\(message.name)"
        try checkNames(message.messages.map(\.name) + message.enums.map(\.name), in: name)
        try checkNames(message.allFields.map(\.name) + message.oneofs.map(\.name), in: name)
        let reserved = ReservedFields(message.reserved)
        var numbers: [Int: String] = [:]
        for field in message.fieldsAndGroups {
            try budget.spend()
            try check(field, of: name, reserved, file)
            if let other = numbers.updateValue(field.name, forKey: field.number) {
                throw DataError(
                    "fields \(other) and \(field.name) of \(name) have the same number "
                        + "\(field.number)")
            }
            for type in field.mapTypes.map({ [$0.key, $0.value] }) ?? [field.type]
            where ProtobufScalar(rawValue: type) == nil {
                try checkType(type, in: name, "field \(field.name) of \(name)")
            }
        }
        for inner in message.nestedMessages { try check(inner, in: name, file) }
        for inner in message.enums { try check(inner, file) }
    }

    private func check(
        _ field: ProtobufField, of name: String, _ reserved: ReservedFields, _ file: ProtobufFile
    ) throws(DataError) {
        guard (1...ProtobufParser.maxNumber).contains(field.number),
            !(19_000...19_999).contains(field.number)
        else {
            throw DataError(
                "field \(field.name) of \(name) has the invalid number \(field.number); use 1 to "
                    + "\(ProtobufParser.maxNumber), except 19000 to 19999")
        }
        guard !reserved.contains(field) else {
            throw DataError(
                "field \(field.name) = \(field.number) of \(name) uses a reserved name or number")
        }
        if file.edition != nil, let label = field.label, label != .repeated {
            throw DataError(
                "field \(field.name) of \(name) is \(label.rawValue), which editions do not allow; "
                    + "remove the label and set features.field_presence")
        }
        if file.isProto3, field.label == .required {
            throw DataError(
                "field \(field.name) of \(name) is required, which proto3 does not allow")
        }
    }

    private func check(_ type: ProtobufEnum, _ file: ProtobufFile) throws(DataError) {
        try checkNames(type.constants.map(\.name), in: type.name)
        guard let first = type.constants.first else {
            throw DataError("enum \(type.name) must have at least one value")
        }
        if file.isProto3, first.number != 0 {
            throw DataError("the first value of enum \(type.name) must be 0 in proto3")
        }
        guard type.constants.allSatisfy({ Int32(exactly: $0.number) != nil }) else {
            throw DataError("a value of enum \(type.name) is out of range")
        }
    }
}

/// The reserved names and numbers of a message, indexed for lookups.
private struct ReservedFields {
    private var names = UTF8Set()
    /// Disjoint ranges in ascending order.
    private var ranges: [ClosedRange<Int>] = []

    init(_ reservations: [ProtobufReservation]) {
        var all: [ClosedRange<Int>] = []
        for item in reservations.flatMap(\.items) {
            switch item {
            case .name(let name): names.insert(name)
            case .number(let number): all.append(number...number)
            case .range(let range): all.append(range)
            }
        }
        for range in all.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if let last = ranges.last, last.overlaps(range) {
                ranges[ranges.count - 1] = last.lowerBound...max(last.upperBound, range.upperBound)
            } else {
                ranges.append(range)
            }
        }
    }

    func contains(_ field: ProtobufField) -> Bool {
        let index = ranges.partitionPoint { $0.upperBound < field.number }
        if index < ranges.count, ranges[index].contains(field.number) { return true }
        return names.contains(field.name)
    }
}
