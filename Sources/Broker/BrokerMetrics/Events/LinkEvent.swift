/// Events of links to other clusters.
public enum LinkEvent: Sendable {
    case progress(link: String, String)
    /// Something is not copied, or a promotion has aborted a transaction.
    case problem(link: String, String)
    /// A partition is not copied until an operator acts.
    case stopped(link: String, String)

    var message: EventMessage {
        switch self {
        case .progress(let link, let text): Self.message("link-progress", .info, link, text)
        case .problem(let link, let text): Self.message("link-problem", .warn, link, text).unlimited
        case .stopped(let link, let text): Self.message("link-stopped", .error, link, text)
        }
    }

    private static func message(
        _ name: String, _ level: EventLevel, _ link: String, _ text: String
    ) -> EventMessage {
        EventMessage(name, .replication, level, "link \(link): \(text)", [("link", link)])
    }
}
