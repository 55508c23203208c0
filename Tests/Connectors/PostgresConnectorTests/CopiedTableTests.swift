import ChangeCapture
import ConnectCore
import Logging
import PostgresWire
import TestSupport
import Testing

@testable import PostgresConnector

/// The changes of a definition after which a copied table needs no new copy, and the stored state.
@Suite struct CopiedTableTests {
    private typealias Column = CatalogEntry.Column

    private static let types = PostgresTypes(
        [23: "int4", 25: "text", 1043: "varchar", 1114: "timestamp"].mapValues {
            .init(name: $0, kind: "b", base: 0, baseModifier: -1, element: 0, labels: "")
        })

    private static func column(
        _ number: Int, _ name: String, _ type: UInt32 = 23, _ modifier: Int32 = -1,
        version: String = "1", expression: String? = nil, labels: [String] = []
    ) -> Column {
        Column(
            number: number, name: name, type: type, modifier: modifier, version: version,
            expression: expression, labels: labels)
    }

    private func table(
        _ columns: [Column], key: String? = "7", storage: String = "1", filled: [String] = [],
        identity: [String]? = ["id"], config: [String: String] = [:]
    ) throws -> CopiedTable {
        let entry = CatalogEntry(
            placement: .init(table: TableName(schema: "public", name: "t")), id: 5, version: "1",
            isPartitioned: false, hasRowFilter: false,
            key: key.map { .init(id: $0, isPrimary: true, isDeferrable: false, numbers: [1]) },
            columns: [Self.column(1, "id")] + columns,
            members: [.init(id: 5, storage: storage, identity: identity, filled: filled)])
        let settings = try sourceSettings(CopySettings.includingAll(config))
        return try CopiedTable(entry, settings, Self.types, Logger(label: "test"))
    }

    @Test func keepsRowsAfterCompatibleChanges() throws {
        let old = try table([Self.column(2, "a", 1043, 9, labels: ["1:1"])])
        for columns in [
            [], [Self.column(3, "b")], [Self.column(2, "a", 1043, 20, labels: ["1:1"])],
            [Self.column(2, "a", 25, labels: ["1:1", "2:9"])],
        ] {
            #expect(try table(columns).keepsRows(of: old), "\(columns)")
        }
    }

    @Test func needsACopyAfterOtherChanges() throws {
        let kept = Self.column(2, "a", 1114, 3, labels: ["1:1"])
        let old = try table([kept])
        let changed = [
            try table([Self.column(3, "a", 1114, 3, labels: ["1:1"])]),
            try table([Self.column(2, "b", 1114, 3, labels: ["1:1"])]),
            try table([Self.column(2, "a", 1114, 6, labels: ["1:1"])]),
            try table([Self.column(2, "a", 1114, 3, labels: ["1:2"])]),
            try table([kept, Self.column(3, "b")], filled: ["b"]),
            try table([kept, Self.column(3, "b", expression: "x")]),
            try table([kept], key: "8"), try table([kept], storage: "2"),
        ]
        #expect(changed.indices.filter { changed[$0].keepsRows(of: old) } == [])
    }

    @Test func needsACopyAfterAHashedColumnIsWidened() throws {
        let mask = ["column.mask.hash.v2.SHA-256.with.salt.x": "public.t.a"]
        let old = try table([Self.column(2, "a", 1043, 9)], config: mask)
        #expect(try !table([Self.column(2, "a", 1043, 20)], config: mask).keepsRows(of: old))
    }

    @Test func reportsProblemsAndCaveats() throws {
        #expect(try table([], key: nil).problem?.contains("no key") == true)
        #expect(try table([], identity: []).problem?.contains("REPLICA IDENTITY FULL") == true)
        #expect(try table([], identity: nil).problem == nil)
        let lossy = try table([Self.column(2, "odd", 600)], config: ["skipped.operations": "d"])
        #expect(lossy.caveats.map(\.isBlindSpot) == [false, true])
    }

    @Test func fingerprintFollowsTokenSettingsAndVersions() throws {
        let columns = [Self.column(2, "a")]
        let original = try table(columns).fingerprint
        let other = ["martlet.table.copy.shop.public.u": "1", "heartbeat.interval.ms": "5"]
        #expect(try table(columns, config: other).fingerprint == original)
        #expect(try table([Self.column(2, "a", version: "2")]).fingerprint != original)
        for key in ["martlet.table.copy.shop.public.t", "column.exclude.list"] {
            #expect(try table(columns, config: [key: "1"]).fingerprint != original)
        }
    }

    @Test func rejectsCopiesWithoutStreaming() throws {
        let key = "martlet.table.copy.shop.public.t"
        let settings = try sourceSettings([key: "1", "snapshot.mode": "initial_only"])
        #expect(PostgresSourceSettings.check(settings).map(\.key) == [key])
    }

    /// The sample must stay readable, and its fingerprint valid: otherwise an upgrade copies all
    /// tables again.
    @Test func resumesFromTheStoredSample() throws {
        let sample = try Repository.text(
            "Tests/Connectors/PostgresConnectorTests/Golden/copied-tables.txt"
        ).split(separator: "\n").map(String.init)[0]
        let offset: ConnectMap = ["lsn": .int64(1), "martlet.tables": .string(sample)]
        let settings = try sourceSettings(CopySettings.includingAll([:]))
        let fields = SourceFields(records: ChangeRecords(settings.capture), database: "shop")
        var states = CopyStates(
            fields, after: try #require(LogPosition(offset)), Logger(label: "test"))
        #expect(states.ledger["shop.public.due"] == [])
        let isResumed = states.resume(try table([Self.column(2, "a")]))
        #expect(isResumed)
        #expect(states.ledger.takeOutput().map(\.text) == [sample])
        let followed = try #require(states.followed("shop.public.t"))
        #expect(followed.copied?.contains(741) == true && followed.copied?.contains(742) == false)
        #expect(followed.altered == LSN(0x1A2B_4000))
        states.pass(LSN(0x1A2B_4000))
        #expect(states.ledger["shop.public.t"] == [followed.table.fingerprint])
        #expect(CopyLedger.invalidating(sample) == "shop.public.due;shop.public.t;shop.public.u")
    }
}
