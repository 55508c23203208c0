import KafkaText

/// The contents of a `.proto` file, without comments.
package struct ProtobufFile: Sendable {
    /// `proto2` or `proto3`; nil if unspecified, which means proto2.
    package var syntax: String?
    /// The edition, such as `2023`, which supersedes `syntax`.
    package var edition: String?
    package var package: String?
    package var imports: [String] = []
    package var publicImports: [String] = []
    package var options: [ProtobufOption] = []
    package var messages: [ProtobufMessage] = []
    package var enums: [ProtobufEnum] = []
    package var extensions: [ProtobufExtension] = []
    package var services: [ProtobufService] = []

    /// Whether the file is proto3. Unlabeled fields track presence only in proto2 and editions.
    package var isProto3: Bool { syntax == "proto3" }
}

/// An option, `name = value`. A custom option's name includes its parentheses and any suffix:
/// `(my.option).part`.
package struct ProtobufOption: Sendable, Hashable {
    package indirect enum Value: Sendable, Hashable {
        case string(String)
        case number(String)
        /// `true`, `false`, or a value of an enum.
        case identifier(String)
        case message([Field])
        case list([Value])
    }

    /// A field of a message literal.
    package struct Field: Sendable, Hashable {
        package var name: String
        package var value: Value
    }

    package var name: String
    package var value: Value
}

package struct ProtobufField: Sendable {
    package enum Label: String, Sendable { case optional, required, repeated }

    package var label: Label?
    /// The type as written: `string`, `.a.B`, `map<string, int32>`.
    package var type: String
    package var name: String
    package var number: Int
    package var options: [ProtobufOption] = []

    /// The key and value types of a map.
    package var mapTypes: (key: String, value: String)? {
        guard type.hasBytePrefix("map<") else { return nil }
        let parts = type.dropFirst(4).dropLast().split(separator: ",", maxSplits: 1)
        guard parts.count == 2 else { return nil }
        return (String(parts[0]), String(parts[1].drop { $0 == " " }))
    }

    /// The value of an option by its name.
    package func option(_ name: String) -> ProtobufOption.Value? {
        options.first { $0.name == name }?.value
    }
}

package struct ProtobufOneof: Sendable {
    package var name: String
    package var options: [ProtobufOption] = []
    package var fields: [ProtobufField] = []
}

/// A proto2 group, which declares a field and its message type together.
package struct ProtobufGroup: Sendable {
    package var label: ProtobufField.Label?
    package var name: String
    package var number: Int
    package var fields: [ProtobufField] = []
}

/// Numbers or names that are reserved or set aside for extensions.
package struct ProtobufReservation: Sendable, Hashable {
    package enum Item: Sendable, Hashable {
        case name(String)
        case number(Int)
        case range(ClosedRange<Int>)
    }

    package var items: [Item]
    package var options: [ProtobufOption] = []

    /// Returns whether a field name is reserved.
    func holds(_ name: String) -> Bool {
        items.contains { item in
            if case .name(let reserved) = item { reserved.hasSameBytes(as: name) } else { false }
        }
    }

    /// Returns whether a field number is reserved.
    func holds(_ number: Int) -> Bool {
        items.contains { item in
            switch item {
            case .name: false
            case .number(let reserved): reserved == number
            case .range(let range): range.contains(number)
            }
        }
    }
}

package struct ProtobufMessage: Sendable {
    package var name: String
    package var reserved: [ProtobufReservation] = []
    package var options: [ProtobufOption] = []
    package var fields: [ProtobufField] = []
    package var oneofs: [ProtobufOneof] = []
    package var groups: [ProtobufGroup] = []
    package var extensionRanges: [ProtobufReservation] = []
    package var extensions: [ProtobufExtension] = []
    package var messages: [ProtobufMessage] = []
    package var enums: [ProtobufEnum] = []

    /// All fields, including those in oneofs.
    package var allFields: [ProtobufField] { fields + oneofs.flatMap(\.fields) }
}

package struct ProtobufEnum: Sendable {
    package struct Constant: Sendable {
        package var name: String
        package var number: Int
        package var options: [ProtobufOption] = []
    }

    package var name: String
    package var reserved: [ProtobufReservation] = []
    package var options: [ProtobufOption] = []
    package var constants: [Constant] = []
}

/// Fields added to a message that is declared elsewhere.
package struct ProtobufExtension: Sendable {
    /// The name of the message.
    package var message: String
    package var fields: [ProtobufField] = []
}

extension [ProtobufExtension] {
    /// One extension for each extended message, in the order of their first appearance.
    var groupedByMessage: [ProtobufExtension] {
        var grouped: [ProtobufExtension] = []
        var indexes: UTF8Dictionary<Int> = [:]
        for extend in self {
            if let index = indexes[extend.message] {
                grouped[index].fields += extend.fields
            } else {
                indexes[extend.message] = grouped.count
                grouped.append(extend)
            }
        }
        return grouped
    }
}

package struct ProtobufService: Sendable {
    package struct Method: Sendable {
        package var name: String
        package var request: String
        package var streamsRequests = false
        package var response: String
        package var streamsResponses = false
        package var options: [ProtobufOption] = []
    }

    package var name: String
    package var options: [ProtobufOption] = []
    package var methods: [Method] = []
}
