import Testing

@testable import MySQLCore

/// The DDL after which a copied table needs no new copy.
@Suite struct RowEffectTests {
    private func change(_ statement: String) throws -> (SchemaChange, TableDefinition) {
        var catalog = SchemaCatalog()
        _ = catalog.apply(
            "CREATE TABLE t (id INT PRIMARY KEY, a VARCHAR(9), b VARCHAR(9), n INT NOT NULL)",
            database: "d")
        let old = try #require(catalog[TableID(database: "d", name: "t")])
        let changes = catalog.apply(statement, database: "d")
        return (try #require(changes.first), old)
    }

    @Test(arguments: [
        "ADD c INT", "ADD COLUMN c TEXT DEFAULT NULL FIRST, ALGORITHM=INSTANT", "DROP a",
        "ADD c TIMESTAMP NULL", "ADD INDEX i (a, b), DROP KEY j", "ALTER a SET DEFAULT 'x'",
        "MODIFY a VARCHAR(10)", "CHANGE a a VARCHAR(9) DEFAULT 'x' AFTER b", "MODIFY n INT NULL",
        "ADD PARTITION (PARTITION p VALUES IN (1))", "ADD c INT COMMENT 'AS'",
    ])
    func keepsRows(clauses: String) throws {
        let (change, old) = try change("ALTER TABLE t \(clauses)")
        #expect(change.keepsRows(of: old, dialect: SQLDialect()))
    }

    @Test(arguments: [
        "ADD c INT DEFAULT 1", "ADD c INT DEFAULT (n)", "ADD c INT NOT NULL", "ADD c INT AS (n)",
        "ADD c TIMESTAMP", "ADD c INT NULL AUTO_INCREMENT UNIQUE", "DROP a, ADD a VARCHAR(9)",
        "RENAME COLUMN a TO c", "CHANGE a b VARCHAR(9), CHANGE b a VARCHAR(9)", "RENAME TO u",
        "MODIFY a VARCHAR(8)", "MODIFY a VARCHAR(9) NOT NULL", "MODIFY n BIGINT", "DROP id",
        "MODIFY a VARCHAR(9) AS (b)", "DROP PRIMARY KEY, ADD PRIMARY KEY (id)", "DROP PARTITION p",
        "TRUNCATE PARTITION p", "EXCHANGE PARTITION p WITH TABLE u", "COMMENT 'x' ENGINE=BLACKHOLE",
        "CONVERT TO CHARACTER SET latin1", "IMPORT TABLESPACE", "ADD c INT, ALTER c SET DEFAULT 3",
        "ADD c INT NULL DEFAULT NULL, MODIFY c INT DEFAULT 4",
    ])
    func needsACopy(clauses: String) throws {
        let (change, old) = try change("ALTER TABLE t \(clauses)")
        #expect(!change.keepsRows(of: old, dialect: SQLDialect()))
    }

    @Test(arguments: [
        "TRUNCATE t", "DROP TABLE t", "RENAME TABLE t TO u", "ALTER IGNORE TABLE t ADD UNIQUE (a)",
        "CREATE OR REPLACE TABLE t (id INT PRIMARY KEY)",
    ])
    func needsACopy(statement: String) throws {
        let (change, old) = try change(statement)
        #expect(!change.keepsRows(of: old, dialect: SQLDialect()))
    }

    @Test func findsTheOtherTableOfAnExchange() throws {
        let (change, _) = try change("ALTER TABLE t EXCHANGE PARTITION p WITH TABLE d.`u`")
        #expect(change.exchangesRows(with: "u"))
        #expect(!change.exchangesRows(with: "v"))
    }
}
