import KafkaText

/// The schema that a request specifies for keys or values: by its text, its ID, or its subject and
/// version. The default is the topic's latest schema.
public struct SchemaChoice: Sendable, Equatable {
    /// How the subject is derived if a request names none. Raw values are the REST Proxy's names.
    public enum Strategy: String, Sendable, CaseIterable {
        /// `TOPIC-key` or `TOPIC-value`.
        case topicName = "TOPIC_NAME"
        /// The full name of the schema's record or message.
        case recordName = "RECORD_NAME"
        /// The topic, a hyphen and the record name.
        case topicRecordName = "TOPIC_RECORD_NAME"
    }

    public var text: String?
    public var id: Int32?
    public var version: Int32?
    public var subject: String?
    public var strategy = Strategy.topicName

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
                guard let strategy = Strategy(rawValue: text.uppercased()) else {
                    let names = Strategy.allCases.map(\.rawValue).joined(separator: ", ")
                    throw RESTError(400, "\(name) must be one of \(names), got \(text)")
                }
                new.strategy = strategy
            default: new.text = text
            }
        }
        choice = new
    }

    /// Throws 400 if a record name strategy lacks a schema or conflicts with a subject.
    func checkStrategy(_ path: String) throws(RESTError) {
        guard strategy != .topicName, subject != nil || text == nil && id == nil else { return }
        throw RESTError(
            400,
            "\(path): subject_name_strategy \(strategy.rawValue) derives the subject from the "
                + "schema. Specify schema or schema_id, and no subject")
    }
}
