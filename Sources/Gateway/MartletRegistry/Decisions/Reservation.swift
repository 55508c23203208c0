import KafkaText
import NodeStatus
import SchemaLanguages

/// A promotion of the registry's topic, before which another cluster may have issued IDs that this
/// one lacks.
package struct TopicTakeover: Sendable, Equatable {
    /// Distinguishes it from all other takeovers.
    private let name: String
    fileprivate let generation: Int32

    package init(name: String, generation: Int32) {
        self.name = name
        self.generation = generation
    }

    /// Returns nil for a topic that has all schemas of its source.
    ///
    /// A promotion of a later generation counts too: it may follow a failover whose reservation
    /// was never written, and the reversal that set the lost schemas aside.
    package init?(_ state: LinkedTopic) {
        guard state.isForced || state.generation > 1 else { return nil }
        self.init(name: "\(state.linkID)/\(state.generation)", generation: max(1, state.generation))
    }

    /// The schema that holds the reservation.
    fileprivate var content: SchemaContent {
        let doc = JSONValue.string(name)
        return SchemaContent(
            language: .avro,
            text: #"{"type":"record","name":"MartletFailover","doc":\#(doc),"fields":[]}"#)
    }
}

/// Skips the IDs that another cluster may have issued.
extension RegistryState {
    /// Returns the records that reserve IDs in each context that has any to spare, or none if
    /// that was done for `takeover`. They must be written in one transaction.
    package func reservations(after takeover: TopicTakeover) -> [RegistryRecord] {
        let content = takeover.content
        guard id(of: content, in: SubjectName.defaultContext) == nil else { return [] }
        let gap = ReservedSchemaIDs.gap(generation: takeover.generation)
        let contexts = Set(subjects.keys.map { Self.reserving(in: $0.context) })
            .union([Self.reserving(in: SubjectName.defaultContext)])
        return contexts.sorted().flatMap { subject -> [RegistryRecord] in
            let highest = highestID(in: subject.context)
            let last = subjects[subject]?.last?.version ?? 0
            guard highest < Int(Int32.max) - gap, last < Int32.max else { return [] }
            let schema = RegisteredSchema(
                subject: subject, version: last + 1, id: highest + gap, content: content,
                isDeleted: true)
            return records(.schema(schema.location), schema.value)
        }
    }

    /// Returns the highest ID that any cluster may have issued in a context. One without schemas
    /// may have existed only in a lost cluster.
    func highestIssuedID(in context: String) -> Int {
        let highest = highestID(in: context)
        guard highest == 0 else { return highest }
        return subjects[Self.reserving(in: SubjectName.defaultContext)]?.map(\.id).max() ?? 0
    }

    private static func reserving(in context: String) -> SubjectName {
        SubjectName(context: context, name: ReservedSchemaIDs.subject)
    }
}
