/// The features that determine how a field is encoded. Editions set them with `features` options,
/// and proto2 and proto3 imply them.
struct ProtobufFeatures: Sendable {
    /// The values of `features.field_presence`.
    enum Presence: String, Sendable {
        case explicit = "EXPLICIT"
        case implicit = "IMPLICIT"
        case required = "LEGACY_REQUIRED"
    }

    /// The editions that can be registered.
    static let editions = ["2023", "2024"]

    private(set) var presence = Presence.explicit
    /// Whether repeated numbers share one length-delimited value.
    private(set) var isPacked = false
    /// Whether a message is enclosed in group tags instead of having a length.
    private(set) var isDelimited = false

    /// Creates the defaults of proto2.
    init() {}

    /// Creates the defaults for the fields of a file.
    init(_ file: ProtobufFile) {
        if file.isProto3 { presence = .implicit }
        isPacked = file.isProto3 || file.edition != nil
        if file.edition != nil { apply(file.options) }
    }

    /// Returns the features of a field in a file with these defaults.
    func resolved(for field: ProtobufField) -> ProtobufFeatures {
        var features = self
        if field.label == .optional { features.presence = .explicit }
        if field.label == .required { features.presence = .required }
        if field.group != nil { features.isDelimited = true }
        if let packed = field.option("packed") { features.isPacked = packed == .identifier("true") }
        features.apply(field.options)
        return features
    }

    private mutating func apply(_ options: [ProtobufOption]) {
        for option in options where option.name.hasPrefix("features") {
            if case .message(let fields) = option.value, option.name == "features" {
                for field in fields { apply(field.name[...], field.value) }
            } else {
                apply(option.name.dropFirst("features.".count), option.value)
            }
        }
    }

    private mutating func apply(_ name: Substring, _ value: ProtobufOption.Value) {
        guard case .identifier(let word) = value else { return }
        switch name {
        case "field_presence": presence = Presence(rawValue: word) ?? presence
        case "repeated_field_encoding": isPacked = word == "PACKED"
        case "message_encoding": isDelimited = word == "DELIMITED"
        default: break
        }
    }
}
