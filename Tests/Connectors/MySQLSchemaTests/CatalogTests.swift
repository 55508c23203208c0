import KafkaText
import Testing

@testable import MySQLSchema

@Suite struct CatalogTests {
    private let id = TableID(database: "d", name: "t")

    private func catalog(_ statements: [String], _ dialect: SQLDialect = SQLDialect())
        -> SchemaCatalog
    {
        var catalog = SchemaCatalog()
        catalog.serverCharset = "utf8mb4"
        for statement in statements {
            _ = catalog.apply(statement, database: "d", dialect: dialect)
        }
        return catalog
    }

    private func columns(_ statements: String...) -> [String]? {
        catalog(statements)[id]?.columns.map { "\($0.name) \($0.typeName) \($0.charset ?? "-")" }
    }

    @Test func clausesReferToTheNamesBeforeTheStatement() {
        let swapped = catalog([
            "CREATE TABLE t (a INT PRIMARY KEY, b DATE, c BIT)",
            "ALTER TABLE t RENAME COLUMN a TO b, CHANGE b a DATE FIRST, DROP c, ADD c YEAR AFTER a",
        ])[id]
        #expect(swapped?.columns.map(\.name) == ["a", "c", "b"])
        #expect(
            swapped?.columns.map(\.typeName) == ["DATE", "YEAR", "INT"] && swapped?.key == ["b"])
    }

    @Test func followsEveryWayToChooseACharset() {
        let found = columns(
            "CREATE DATABASE d", "ALTER DATABASE d COLLATE koi8r_bin", "CREATE TABLE t (a TEXT)",
            "ALTER TABLE t COLLATE = 'latin2_bin'", "ALTER TABLE t ADD b CHAR(2), ADD c CHAR ASCII")
        #expect(found == ["a TEXT koi8r", "b CHAR latin2", "c CHAR latin1"])
        let converted = columns(
            "CREATE TABLE t (a TEXT CHARACTER SET gbk, b BLOB)",
            "ALTER TABLE t CONVERT TO CHARSET big5")
        #expect(converted == ["a TEXT big5", "b BLOB -"])
    }

    @Test func skipsWhatDoesNotAffectRecords() {
        let found = columns(
            """
            /* x */ create table `d`.t ( -- y
              a int references o (id) on delete set null on update cascade, # z
              b long varchar /*!80023 INVISIBLE */ check (b not like 'a,)'), key (b(3)),
              c int as (a is not null) stored
            ) /*!50100 PARTITION BY HASH (a) PARTITIONS 2 */
            """,
            "ALTER TABLE t ALGORITHM=COPY, ADD INDEX i (a), DROP FOREIGN KEY f, ENGINE InnoDB",
            "ALTER TABLE t STATS_PERSISTENT 1, STATS_SAMPLE_PAGES 9",
            "ALTER TABLE t DROP PARTITION p0, p1", "CREATE TEMPORARY TABLE t (z INT)",
            "CREATE DEFINER=`a`@`b` PROCEDURE p() BEGIN DROP TABLE t; END")
        #expect(found == ["a INT -", "b LONG VARCHAR utf8mb4", "c INT -"])
    }

    @Test func appliesTheSessionsModeAndMariaDBsSyntax() {
        let statements = [
            #"CREATE TABLE "t" ("a""b" CHAR DEFAULT '\', c INT)"#,
            "SET STATEMENT lock_wait_timeout=1 FOR ALTER TABLE t NOWAIT ADD IF NOT EXISTS c DATE, "
                + "DROP IF EXISTS x, ADD u UUID",
        ]
        let table = catalog(statements, SQLDialect(sqlMode: 4 | 1 << 20, isMariaDB: true))[id]
        #expect(table?.columns.map(\.name) == ["a\"b", "c", "u"])
    }

    @Test(arguments: [
        "ALTER TABLE t SHUFFLE COLUMNS", "ALTER TABLE t ADD b QUATERNION", "ALTER TABLE t DROP x",
        "ALTER TABLE t ADD a INT", "ALTER TABLE t ADD SYSTEM VERSIONING", "CREATE TABLE t LIKE x",
    ])
    func forgetsATableAfterAStatementThatItCannotApply(statement: String) {
        var catalog = catalog(["CREATE TABLE t (a INT)"])
        let changes = catalog.apply(statement, database: "d")
        let failures = changes.filter { if case .failed = $0.kind { true } else { false } }
        #expect(failures.compactMap(\.table) == [id])
        #expect(catalog[id] == nil)
    }

    @Test func limitsTheNumberOfColumns() {
        let names = (0..<TableDefinition.maxColumns).map { "c\($0) INT" }.joined(separator: ",")
        #expect(columns("CREATE TABLE t (\(names))")?.count == TableDefinition.maxColumns)
        #expect(columns("CREATE TABLE t (\(names), x INT)") == nil)
    }

    @Test func theHistoryRestoresTheCatalogEvenIfItRepeatsStatements() throws {
        var (original, restored) = (catalog([]), SchemaCatalog())
        var records: [[UInt8]] = []
        for statement in [
            "CREATE TABLE t (a ENUM('x','y') NOT NULL DEFAULT 'y' COMMENT 'c', UNIQUE (a))",
            "CREATE TABLE `n\"` LIKE t", "ALTER TABLE `n\"` ADD b DECIMAL(5,2)",
            "RENAME TABLE t TO old, `n\"` TO t", "ALTER TABLE old RENAME e.older",
        ] {
            records += original.apply(statement, database: "d").map {
                HistoryRecord(
                    $0, server: "s", position: .members([:]), milliseconds: 0, serverCharset: nil,
                    includesComments: true
                ).document.bytes
            }
        }
        for bytes in records + records.dropFirst() {
            try restored.replay(try HistoryRecord(parsing: bytes), dialect: SQLDialect())
        }
        #expect(restored.tableIDs.map(\.description) == ["d.t", "e.older"])
        #expect(restored.tableIDs.map { restored[$0] } == original.tableIDs.map { original[$0] })
    }

    @Test func findsTheTablesOfChangesThatWereLoggedAsStatements() {
        func tables(_ statement: String) -> [TableID] {
            let kind = StatementKind(statement, database: "d", dialect: SQLDialect())
            guard case .dataChange(let names) = kind else { return [] }
            return names
        }
        #expect(tables("/* a */ update x join `d`.`t` using (a) set b = 1").contains(id))
        #expect(tables("DELETE FROM t").contains(id) && tables("INSERT t VALUES (1)").contains(id))
        #expect(!tables("REPLACE INTO p.checksums SELECT 1 FROM d.t").contains(id))
    }
}
