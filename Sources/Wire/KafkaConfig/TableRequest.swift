/// The value of `martlet.table.request`, with which `martlet tables` instructs a table's writer.
///
/// The table stores the ID of the last request that it has completed, so each is carried out once,
/// whichever node writes the table and however long the config stays.
package struct TableRequest: Sendable, Equatable, CustomStringConvertible {
    /// What the writer must do.
    package enum Action: Sendable, Equatable {
        /// Replace the rows with those of the topic, from its log start.
        case rebuild(allowsDataLoss: Bool)
        /// Replace the rows with the next snapshot of a database table, which follows these
        /// offsets.
        case awaitSnapshot([Int64])
        /// Write the records of the error table that now become rows.
        case replay
        /// Accept the reason for which the table has stopped.
        case resume
    }

    /// A positive number that exceeds those of earlier requests, usually the time in ms.
    package let id: Int64
    package let action: Action

    package init(id: Int64, _ action: Action) {
        self.id = id
        self.action = action
    }

    /// Parses `description`.
    package init(parsing text: String) throws(ConfigError) {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        let offsets = parts.last?.split(separator: ",").compactMap { Int64($0) } ?? []
        let actions: [Action] = [
            .rebuild(allowsDataLoss: false), .rebuild(allowsDataLoss: true), .replay, .resume,
            .awaitSnapshot(offsets),
        ]
        guard let id = parts.first.flatMap({ Int64($0) }), id > 0, offsets.allSatisfy({ $0 >= 0 }),
            let action = actions.first(where: { Self(id: id, $0).description == text })
        else {
            throw .invalidValue(
                name: ConfigKey.martletTableRequest.name, value: text,
                reason: "Use martlet tables rebuild, replay or resume to set this config")
        }
        self.init(id: id, action)
    }

    package var description: String {
        switch action {
        case .rebuild(let allowsDataLoss): "\(id):rebuild" + (allowsDataLoss ? "-with-loss" : "")
        case .awaitSnapshot(let offsets):
            "\(id):snapshot:" + offsets.map { "\($0)" }.joined(separator: ",")
        case .replay: "\(id):replay"
        case .resume: "\(id):resume"
        }
    }
}
