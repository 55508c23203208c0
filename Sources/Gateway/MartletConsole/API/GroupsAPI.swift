import BlockingAdmin
import Hummingbird
import KafkaText
import MartletClient

/// Routes for the members, lag and offsets of all group types.
extension ConsoleAPI {
    /// The maximum number of groups whose lag is queried at once for sorting.
    private static let maxSummaries = 2_000
    /// The maximum number of a topic's consumers whose time lag is read, with a fetch for each.
    private static let maxTimeLags = 8

    func addGroupRoutes(to api: RouterGroup<BasicRequestContext>) {
        api.json(.get, "groups") { try await groups($0) }
        api.json(.get, "groups/:group") { call in
            let listing = try await listing(call.name("group"))
            return .object(try await GroupView.find(listing, admin).json)
        }
        api.json(.delete, "groups/:group") { call in
            let id = call.name("group")
            return try await changed { try await admin.deleteGroups([id]).result(id) }
        }
        api.json(.get, "groups/:group/members") { try await members($0) }
        api.json(.get, "groups/:group/offsets") { try await groupOffsets($0) }
        api.json(.get, "topics/:topic/consumers") { try await consumers($0) }
        api.json(.post, "groups/:group/plan") { try await plan($0) }
        api.json(.post, "groups/:group/offsets") { try await setOffsets($0) }
    }

    private func listing(_ id: String) async throws -> GroupListing {
        guard let group = try await GroupView.listing(of: id, admin) else {
            throw ConsoleError(
                404, "group '\(id)' does not exist, or you are not authorized to describe it",
                remedy: "A group without members is deleted once its offsets have expired.")
        }
        return group
    }

    // MARK: Reading

    private func groups(_ call: ConsoleCall) async throws -> JSONValue {
        let page = try ListPage(call.query, sort: "id")
        let type = call.query["type"]?.lowercased() ?? ""
        let found = try await admin.listGroups().filter {
            page.finds($0.id) && (type.isEmpty || $0.type.lowercased() == type)
        }
        let lag = GroupLag(clients: clients)
        var summaries = UTF8Dictionary<GroupLag.Summary>()
        if ["lag", "members"].contains(page.sort) {
            guard found.count <= Self.maxSummaries else {
                throw ConsoleError(
                    400,
                    "cannot sort \(found.count) groups by \(page.sort); the limit is "
                        + "\(Self.maxSummaries)",
                    remedy: "Narrow the list with a search first.")
            }
            summaries = await lag.summaries(found)
        }
        let rows = try page.cut(
            found,
            [
                "id": { UTF8Key($0.id) < UTF8Key($1.id) }, "type": { $0.type < $1.type },
                "state": { $0.state < $1.state },
                "lag": { (summaries[$0.id]?.lag ?? -1) < (summaries[$1.id]?.lag ?? -1) },
                "members": {
                    (summaries[$0.id]?.members ?? -1) < (summaries[$1.id]?.members ?? -1)
                },
            ])
        if summaries.isEmpty { summaries = await lag.summaries(Array(rows)) }
        return .object(
            page.responseBody(rows, of: found.count) { group in
                let summary = summaries[group.id]
                return .object([
                    "id": .string(group.id), "type": .string(group.type),
                    "state": .string(group.state), "protocol": .string(group.protocolType),
                    "members": .integer(summary?.members), "lag": .integer(summary?.lag),
                    "problem": .stringOrNull(summary?.problem),
                ])
            })
    }

    private func members(_ call: ConsoleCall) async throws -> JSONValue {
        let page = try ListPage(call.query, sort: "client")
        let view = try await GroupView.find(try await listing(call.name("group")), admin)
        let found = view.members.filter { page.finds($0.id, $0.clientID, $0.host) }
        let rows = try page.cut(
            found,
            [
                "client": { ($0.clientID, $0.id) < ($1.clientID, $1.id) },
                "partitions": { $0.assignment.count < $1.assignment.count },
            ])
        return .object(
            page.responseBody(rows, of: found.count) { member in
                .object([
                    "id": .string(member.id), "instance": .stringOrNull(member.instanceID),
                    "client": .string(member.clientID), "host": .string(member.host),
                    "epoch": .integer(member.epoch),
                    "partitions": .integer(member.assignment.count),
                    "topics": .strings(Set(member.assignment.map(\.topic)).sorted().prefix(20)),
                    "tasks": .strings(member.tasks.prefix(50)),
                ])
            })
    }

    private func groupOffsets(_ call: ConsoleCall) async throws -> JSONValue {
        let page = try ListPage(call.query, sort: "partition")
        let listing = try await listing(call.name("group"))
        let view = try await GroupView.find(listing, admin)
        let lag = GroupLag(clients: clients)
        let (all, problem) = try await lag.rows(listing, view)
        let found = all.filter { page.finds($0.id.topic) }
        let rows = try page.cut(
            found, ["partition": { $0.id < $1.id }, "lag": { ($0.lag ?? -1) < ($1.lag ?? -1) }])
        let ages = try await lag.ages(rows)
        var responseBody = page.responseBody(rows, of: found.count) { row in
            .object([
                "topic": .string(row.id.topic), "partition": .integer(row.id.partition),
                "committed": .integer(row.committed), "start": .integer(row.start),
                "end": .integer(row.end), "lag": .integer(row.lag),
                "age": .integer(ages[row.id]), "member": .stringOrNull(row.member),
            ])
        }
        responseBody["lag"] = problem == nil ? .integer(all.compactMap(\.lag).reduce(0, +)) : .null
        responseBody["problem"] = .stringOrNull(problem)
        responseBody["topics"] = .strings(Set(all.map(\.id.topic)).sorted())
        return .object(responseBody)
    }

    private func consumers(_ call: ConsoleCall) async throws -> JSONValue {
        let page = try ListPage(call.query, sort: "id")
        let lag = GroupLag(clients: clients)
        let found = try await lag.consumers(of: try await known(call.name("topic")))
            .filter { page.finds($0.group.id) }
            .sorted { UTF8Key($0.group.id) < UTF8Key($1.group.id) }
        let rows = try page.cut(
            found,
            [
                "id": { UTF8Key($0.group.id) < UTF8Key($1.group.id) },
                "lag": { ($0.lag ?? -1) < ($1.lag ?? -1) },
            ])
        let behind = rows.filter { $0.lag ?? 0 > 0 }.sorted { $0.lag ?? 0 > $1.lag ?? 0 }
        let ages = UTF8Dictionary(
            try await Array(behind.prefix(Self.maxTimeLags)).concurrentMap { consumer in
                let worst = consumer.rows.sorted { $0.lag ?? 0 > $1.lag ?? 0 }.prefix(8)
                let bytes = Self.readerBytes / Self.maxTimeLags
                let ages = try await lag.ages(worst, bufferBytes: bytes)
                return (consumer.group.id, ages.values.max())
            })
        return .object(
            page.responseBody(rows, of: found.count) { row in
                .object([
                    "id": .string(row.group.id), "type": .string(row.group.type),
                    "state": .string(row.group.state), "members": .integer(row.members),
                    "lag": .integer(row.lag), "age": .integer(ages[row.group.id] ?? nil),
                    "problem": .stringOrNull(row.problem),
                ])
            })
    }

    // MARK: Updates

    private func plan(_ call: ConsoleCall) async throws -> JSONValue {
        let plan = try OffsetPlan(call.body)
        let rows = try await plan.rows(try await listing(call.name("group")), self)
        return .object([
            "rows": .array(
                rows.map { row in
                    .object([
                        "topic": .string(row.id.topic), "partition": .integer(row.id.partition),
                        "committed": .integer(row.committed), "offset": .integer(row.new),
                        "lag": .integer(row.end - row.new),
                    ])
                })
        ])
    }

    /// Commits the offsets of a previewed plan, so that the result matches the preview.
    private func setOffsets(_ call: ConsoleCall) async throws -> JSONValue {
        let listing = try await listing(call.name("group"))
        var offsets: [TopicPartition: Offset] = [:]
        for row in try call.body.rows("offsets") {
            let id = TopicPartition(
                topic: try row.text("topic"), partition: try row.number("partition"))
            offsets[id] = Offset(try row.number("offset"))
        }
        guard !offsets.isEmpty else {
            throw ConsoleError(400, "'offsets' must contain at least one partition")
        }
        let requested = offsets
        return try await changed {
            let results =
                listing.type.lowercased() == "share"
                ? try await admin.alterShareGroupOffsets(listing.id, requested)
                : try await admin.alterGroupOffsets(
                    listing.id, requested.mapValues { CommittedOffset($0) })
            for result in results.values { try result.get() }
        }
    }
}
