import KafkaText
import MartletClient
import ToolSupport

/// The steps that `consumer-groups`, `streams-groups` and `share-groups` have in common.
enum GroupCommand: String {
    case consumer, streams, share

    /// Runs `body` with a session, and returns its exit code. Errors have Kafka's wording.
    func run(_ options: ParsedOptions, _ body: (AdminSession) throws -> Int32) throws -> Int32 {
        let cluster = try AdminSession(
            options, id: "\(rawValue)-groups-tool",
            timeout: try options.integer("--timeout", 1...Int(Int32.max)))
        defer { cluster.close() }
        do { return try body(cluster) } catch let failure as Failure { throw failure } catch {
            throw Failure(message(error.cause))
        }
    }

    /// Prints each group with `show`, or all as one JSON array with `--json`. Returns exit code 1
    /// if a group could not be described.
    func report<Group>(
        _ descriptions: [Result<Group, ClientError>], _ options: ParsedOptions, _ console: Console,
        json: (Group) throws -> JSONValue, show: (Group) throws -> Void
    ) throws -> Int32 {
        var documents: [JSONValue] = []
        var code: Int32 = 0
        for description in descriptions {
            switch description {
            case .success(let group) where options.has("--json"): documents.append(try json(group))
            case .success(let group): try show(group)
            case .failure(let error):
                console.error("\n" + message(error.cause))
                code = 1
            }
        }
        if options.has("--json") { console.print(JSONValue.array(documents).description) }
        return code
    }

    private func message(_ cause: String) -> String {
        "Error: Executing \(rawValue) group command failed due to \(cause)"
    }
}
