import KafkaProtocol
import KafkaSecurity
import KafkaWire

/// A DeleteAcls request in progress. It searches the ACLs that existed when it arrived, in steps,
/// and then removes every match in one batch.
///
/// Errors: INVALID_REQUEST per filter, or for the whole request if it would remove more than 10,000
/// ACLs or exceeds `maxMatches`.
package struct ACLDeletion: Sendable {
    /// The maximum number of ACLs that one step examines.
    static let maxExaminedPerStep = 20_000
    /// The cost of starting a filter, or of reporting a match, in examined ACLs.
    static let itemCost = 10
    /// The maximum number of ACLs in a response, which lists an ACL for each filter that it
    /// matches.
    static let maxMatches = 100_000

    private let filters: [DeleteAclsRequest.DeleteAclsFilter]
    private let index: ACLIndex
    /// The search for the first filter that has no result yet.
    private var search: ACLSearch?
    private var results: [DeleteAclsResponse.DeleteAclsFilterResult] = []
    private var matchCount = 0
    /// The ids of the matches, in order of filter and id, and as a set.
    private var removals: [KafkaUUID] = []
    private var removed: Set<KafkaUUID> = []

    package init(_ request: DeleteAclsRequest, in image: MetadataImage) {
        filters = request.filters
        index = image.security.aclIndex
    }

    /// Runs one step. Returns the decision once the search is complete.
    ///
    /// - Parameter image: the current metadata, from which other requests may have removed ACLs.
    package mutating func step(in image: MetadataImage) -> Decision<DeleteAclsResponse>? {
        var budget = Self.maxExaminedPerStep
        while results.count < filters.count {
            guard budget > 0 else { return nil }
            do throws(DecisionFailure) {
                if search == nil {
                    budget -= Self.itemCost
                    search = ACLSearch(try ACLFilter(filters[results.count]), in: index)
                }
            } catch {
                results.append(.init(errorCode: error.error.rawValue, errorMessage: error.message))
                continue
            }
            let isComplete = search?.advance(budget: &budget) == true
            let matches = search?.matches ?? []
            if matches.count > Controller.maxRecordsPerRequest { return rejection(Self.tooMany) }
            guard isComplete else { return nil }
            search = nil
            budget -= matches.count * Self.itemCost
            if let reason = add(matches) { return rejection(reason) }
        }
        let records = removals.filter { image.security.acls[$0] != nil }.map {
            MetadataRecord.removeAccessControlEntryRecord(.init(id: $0))
        }
        return Decision(DeleteAclsResponse(filterResults: results), records: records)
    }

    /// Stores the result of a filter. Returns the error message if a limit is exceeded.
    private mutating func add(_ matches: [ACLIndex.Entry]) -> String? {
        let sorted = matches.sorted { $0.id < $1.id }
        results.append(.init(errorMessage: nil, matchingAcls: sorted.map { .init($0.acl) }))
        for entry in sorted where removed.insert(entry.id).inserted { removals.append(entry.id) }
        matchCount += matches.count
        if removals.count > Controller.maxRecordsPerRequest { return Self.tooMany }
        guard matchCount > Self.maxMatches else { return nil }
        return "The filters of one request can have at most \(Self.maxMatches) matches in total. "
            + "Remove the filters that overlap."
    }

    private static var tooMany: String {
        "One request can delete at most \(Controller.maxRecordsPerRequest) ACLs. Use a narrower "
            + "filter."
    }

    private func rejection(_ message: String) -> Decision<DeleteAclsResponse> {
        let result = DeleteAclsResponse.DeleteAclsFilterResult(
            errorCode: KafkaError.invalidRequest.rawValue, errorMessage: message)
        return Decision(DeleteAclsResponse(filterResults: filters.map { _ in result }))
    }
}
