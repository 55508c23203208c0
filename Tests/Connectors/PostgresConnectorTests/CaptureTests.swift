import ChangeCapture
import ConnectCore
import PostgresWire
import TestSupport
import Testing

@testable import PostgresConnector

/// Settings of the change data capture source with the required keys and `more`.
func sourceSettings(_ more: [String: String] = [:]) throws -> PostgresSourceSettings {
    let config = [
        "database.hostname": "db", "database.user": "me", "database.dbname": "shop",
        "topic.prefix": "shop",
    ]
    return try PostgresSourceSettings(config: config.merging(more) { $1 })
}

@Suite struct CaptureTests {
    private static func table(_ name: String) -> TableName {
        TableName(schema: "public", name: name)
    }

    @Test(arguments: [
        ("column.mask.with.four.chars", "a"), ("column.mask.with.10485761.chars", "a"),
        ("column.mask.hash.MD2.with.salt.x", "a"), ("column.mask.hash.v2.SHA-256", "a"),
        ("column.truncate.to.-1.chars", "a"), ("column.mask.with.4.chars", "(a"),
        ("replica.identity.autoset.values", "a:ALL"), ("column.propagate.source.type", "(a"),
        ("unavailable.value.placeholder", "hex:f"), ("signal.enabled.channels", "source,file"),
        ("signal.data.collection", "signals"), ("slot.name", "My-Slot"),
        ("snapshot.select.statement.overrides", "public.a"), ("message.key.columns", "public.a"),
        ("skipped.operations", "delete"),
    ])
    func rejectsKeyInValidationAndAtStart(key: String, value: String) throws {
        let errors = PostgresSourceSettings.check(try sourceSettings([key: value]))
        #expect(errors.map(\.key) == [key])
        let failure = #expect(throws: (any Error).self) { try requireValidConfig(errors) }
        #expect(String(describing: failure).contains(key))
    }

    @Test(arguments: [
        ("converters", "a"), ("post.processors", "a"), ("topic.naming.strategy", "a.B"),
        ("slot.stream.params", "origin=none"), ("snapshot.query.mode", "custom"),
        ("lsn.flush.mode", "manual"), ("flush.lsn.source", "false"), ("read.only", "true"),
        ("offset.mismatch.strategy", "guess"), ("snapshot.mode", "custom"),
        ("notification.enabled.channels", "sink"),
    ])
    func rejectsUnsupportedValue(key: String, value: String) {
        let error = #expect(throws: (any Error).self) { try sourceSettings([key: value]) }
        #expect(String(describing: error).contains(key))
    }

    @Test func everyKeyOfDebeziumHasAClass() throws {
        let names = try Repository.text(
            "Tests/Connectors/PostgresConnectorTests/Golden/postgres-source-keys.txt"
        ).split(separator: "\n").map(String.init)
        let keys = PostgresSourceSettings.keys
        #expect(names.count > 100)
        #expect(names.filter { keys.key(for: $0) == nil } == [])
        #expect(Set(keys.map(\.definition.name)).count == keys.count)
    }

    @Test(arguments: [
        "column.mask.with.3.chars", "table.include.list", "table.exclude.list",
        "schema.include.list", "schema.exclude.list", "column.include.list", "column.exclude.list",
        "snapshot.include.collection.list", "message.prefix.include.list",
        "message.prefix.exclude.list",
    ])
    func commaInPatternMustBeEscaped(key: String) throws {
        #expect(
            PostgresSourceSettings.check(try sourceSettings([key: "v{1,2}"])).map(\.key) == [key])
        let valid = try sourceSettings([key: #"v{1\,2},a\{,[{]b{2},\p{L}"#])
        #expect(PostgresSourceSettings.check(valid).isEmpty)
    }

    @Test(arguments: ["table.include.list", "table.whitelist"])
    func escapedCommaBelongsToThePattern(key: String) throws {
        let settings = try sourceSettings([key: #"public.t{1\,2}, a\\,b"#])
        #expect(
            settings.capture.filters.tables.included.map(\.text) == ["public.t{1,2}", #"a\\"#, "b"])
        #expect(settings.includes(Self.table("tt")))
    }

    @Test func acceptsDefaultsAndTheLongestMask() throws {
        let settings = try sourceSettings([
            "column.mask.with.10485760.chars": "a", "converters": "", "flush.lsn.source": "true",
            "topic.naming.strategy": "io.debezium.schema.SchemaTopicNamingStrategy",
        ])
        #expect(PostgresSourceSettings.check(settings).isEmpty)
    }

    @Test func masksCitext() {
        let types = PostgresTypes([
            1: .init(name: "citext", kind: "b", base: 0, baseModifier: -1, element: 0, labels: "")
        ])
        #expect(DeclaredType(1, -1, types, selected: nil).isCharacterType)
    }

    // MARK: Slots

    private func gap(confirmed: UInt64, restart: UInt64 = 1, _ offset: ConnectMap) throws
        -> SlotGap?
    {
        let slot = ReplicationSlot(
            confirmed: LSN(confirmed), restart: LSN(restart), walEnd: LSN(900))
        return SlotGap(slot, after: try #require(LogPosition(offset)))
    }

    @Test func detectsSlotBeyondTheFlushLimit() throws {
        var position = LogPosition(lastCommit: LSN(100), place: LSN(110), time: 0)
        position.flushLimit = LSN(200)
        #expect(try gap(confirmed: 50, position.offset) == nil)
        #expect(try gap(confirmed: 200, position.offset) == nil)
        #expect(
            try gap(confirmed: 201, position.offset) == .ahead(slot: LSN(201), offset: LSN(200)))
        #expect(SlotGap(nil, after: position) == .missing)
    }

    /// Earlier releases advanced an idle slot without storing an offset.
    @Test func acceptsOffsetWithoutFlushLimit() throws {
        let offset: ConnectMap = [
            "lsn_proc": .int64(110), "lsn": .int64(110), "lsn_commit": .int64(100),
            "event": .int64(1),
        ]
        #expect(try gap(confirmed: 800, restart: 700, offset) == nil)
    }

    @Test func appliesDebeziumsCheckToItsOffsets() throws {
        let offset: ConnectMap = ["lsn": .int64(110), "messageType": "INSERT"]
        #expect(try gap(confirmed: 800, restart: 110, offset) == nil)
        #expect(try gap(confirmed: 800, restart: 111, offset) != nil)
    }

    @Test func detectsOffsetBeyondTheWAL() throws {
        let offset: ConnectMap = ["lsn": .int64(950), "lsn_commit": .int64(901)]
        #expect(try gap(confirmed: 5, offset) == .beyondWAL(end: LSN(900), offset: LSN(901)))
    }

    @Test func failsOnlyIfAnotherClientAdvancesTheSlot() {
        let contention = SlotContention()
        let start = ContinuousClock.now
        func isTakenOver(at seconds: Int, confirmed: UInt64, isActive: Bool = true) -> Bool {
            let slot = ReplicationSlot(
                confirmed: LSN(confirmed), restart: LSN(1), isActive: isActive)
            return contention.isTakenOver(
                slot, timeout: .seconds(60), now: start + .seconds(seconds))
        }
        #expect(!isTakenOver(at: 0, confirmed: 5) && !isTakenOver(at: 59, confirmed: 6))
        #expect(!isTakenOver(at: 60, confirmed: 5) && isTakenOver(at: 60, confirmed: 6))
        #expect(!isTakenOver(at: 61, confirmed: 6, isActive: false))
        #expect(!isTakenOver(at: 200, confirmed: 7))
    }

    // MARK: Publications

    /// `events` with the partitions `low` and `high`.
    private func coverage(published: [String], _ config: [String: String]) throws
        -> PublicationCoverage
    {
        let tables = ["events", "low", "high"].map { name in
            PublicationCoverage.Table(
                name: Self.table(name), parent: name == "events" ? nil : Self.table("events"),
                isPartitioned: name == "events", isPublished: published.contains(name))
        }
        return PublicationCoverage(tables, try sourceSettings(config))
    }

    @Test func findsUnpublishedPartitionOfCapturedTable() throws {
        let found = try coverage(published: ["low"], ["table.include.list": "public.events"])
        #expect(
            found.unpublished == [Self.table("high")] && found.captured == [Self.table("events")])
    }

    @Test func findsPartitionPublishedUnderUncapturedRoot() throws {
        let found = try coverage(published: ["events"], ["table.include.list": "public.low"])
        #expect(found.hiddenPartitions.map(\.partition) == [Self.table("low")])
    }

    @Test func snapshotOmitsParentOfExcludedPartition() throws {
        let found = try coverage(published: ["low", "high"], ["table.exclude.list": "public.high"])
        #expect(found.captured == [Self.table("low")])
    }

    // MARK: Names

    @Test func namesCompareByBytes() throws {
        let composed = Self.table("caf\u{e9}")
        let decomposed = Self.table("cafe\u{301}")
        #expect(composed != decomposed && Set([composed, decomposed]).count == 2)
        let settings = try sourceSettings(["table.include.list": composed.description])
        #expect(settings.includes(composed) && !settings.includes(decomposed))
        #expect(settings.capture.names.topic(of: composed) == "shop.public.caf_")
        #expect(settings.capture.names.topic(of: decomposed) == "shop.public.cafe_")
    }

    @Test func quotesAQuoteBeforeACombiningMark() {
        let table = Self.table("\u{301}a\"\u{301}b")
        #expect(Array(table.name.asName.utf8) == Array("\"\u{301}a\"\"\u{301}b\"".utf8))
        #expect(Array("'\u{301}".asText.utf8) == Array("'''\u{301}'".utf8))
        #expect(TableName.list(table.quoted) == [table])
    }
}
