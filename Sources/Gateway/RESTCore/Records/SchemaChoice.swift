import KafkaText

/// The schema that a request specifies for keys or values: by its text, its ID, or its subject and
/// version. The default is the topic's latest schema.
public struct SchemaChoice: Sendable, Equatable {
    public var text: String?
    public var id: Int32?
    public var version: Int32?
    public var subject: String?

    public init() {}

    /// Reads a body field into `choice`, creating it if it is nil.
    static func read(
        _ reader: inout JSONReader, _ name: String, into choice: inout SchemaChoice?
    ) throws(RESTError) {
        var new = choice ?? SchemaChoice()
        if name.hasSuffix("_id") || name == "schema_version" {
            guard let number = try reader.id(name) else { return }
            if name == "schema_version" { new.version = number } else { new.id = number }
        } else {
            guard let text = try reader.text(name, isNullable: true) else { return }
            switch name {
            case "subject": new.subject = text
            case "subject_name_strategy":
                guard text.uppercased() == "TOPIC_NAME" else {
                    throw RESTError(
                        400,
                        "\(name) supports only TOPIC_NAME, got \(text). Specify subject "
                            + "instead")
                }
            default: new.text = text
            }
        }
        choice = new
    }
}
