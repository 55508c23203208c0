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
    /// The files that are imported only for their custom options (edition 2024).
    package var optionImports: [String] = []
    package var options: [ProtobufOption] = []
    package var messages: [ProtobufMessage] = []
    package var enums: [ProtobufEnum] = []
    package var extensions: [ProtobufExtension] = []
    package var services: [ProtobufService] = []

    /// Whether the file is proto3. Unlabeled fields track presence only in proto2 and editions.
    package var isProto3: Bool { syntax == "proto3" }

    /// The imports of all kinds.
    var allImports: [String] { imports + publicImports + optionImports }
}

/// An option, `name = value`. A custom option's name includes its parentheses and any suffix:
/// `(my.option).part`.
package struct ProtobufOption: Sendable, Hashable {
    package indirect enum Value: Sendable, Hashable {
        case string(String)
        /// A string literal that is not valid UTF-8.
        case bytes([UInt8])
        case number(String)
        /// `true`, `false`, or a value of an enum.
        case identifier(String)
        case message([Field])
        case list([Value])

        /// Creates the value of a string literal.
        init(literal bytes: [UInt8]) {
            self = String(validating: bytes, as: UTF8.self).map(Value.string) ?? .bytes(bytes)
        }

        /// The bytes of a string literal; nil for any other value.
        var literal: [UInt8]? {
            switch self {
            case .string(let text): Array(text.utf8)
            case .bytes(let bytes): bytes
            default: nil
            }
        }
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
    /// The message type of a proto2 group, which is declared together with its field.
    package var group: ProtobufMessage?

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
    package var groups: [ProtobufField] = []
}

/// Whether other files can use a message or enum (edition 2024).
package enum ProtobufVisibility: String, Sendable { case export, local }

/// Numbers or names that are reserved or set aside for extensions.
package struct ProtobufReservation: Sendable, Hashable {
    package enum Item: Sendable, Hashable {
        case name(String)
        case number(Int)
        case range(ClosedRange<Int>)
    }

    package var items: [Item]
    package var options: [ProtobufOption] = []
}

package struct ProtobufMessage: Sendable {
    package var name: String
    package var reserved: [ProtobufReservation] = []
    package var options: [ProtobufOption] = []
    package var fields: [ProtobufField] = []
    package var oneofs: [ProtobufOneof] = []
    package var groups: [ProtobufField] = []
    package var extensionRanges: [ProtobufReservation] = []
    package var extensions: [ProtobufExtension] = []
    package var messages: [ProtobufMessage] = []
    package var enums: [ProtobufEnum] = []
    package var visibility: ProtobufVisibility?

    /// All fields, including those in oneofs, except for groups.
    package var allFields: [ProtobufField] { fields + oneofs.flatMap(\.fields) }
    /// All fields and groups.
    var fieldsAndGroups: [ProtobufField] { allFields + groups + oneofs.flatMap(\.groups) }
    /// The message types declared in this one, followed by those of its groups.
    var nestedMessages: [ProtobufMessage] {
        messages + (groups + oneofs.flatMap(\.groups)).compactMap(\.group) + extensions.groupTypes
    }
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
    package var visibility: ProtobufVisibility?
}

/// Fields added to a message that is declared elsewhere.
package struct ProtobufExtension: Sendable {
    /// The name of the message.
    package var message: String
    package var fields: [ProtobufField] = []
}

extension [ProtobufExtension] {
    /// The message types of the groups among the fields.
    var groupTypes: [ProtobufMessage] { flatMap(\.fields).compactMap(\.group) }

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
