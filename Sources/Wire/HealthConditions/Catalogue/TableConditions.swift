extension Condition {
    /// The rule that `table-failing` and `table-silent` share.
    private static let tableFailing = Alert(
        "KafkaTableFailing", in: .tables,
        "max by (job, table) (martlet_table_state{state=~\"failing|silent\"}) > 0",
        for: "10m",
        summary: "The writer of table {{ $labels.table }} keeps failing")

    /// The conditions of the topics' tables.
    static let tables: [Condition] = [
        Condition(
            "table-stopped", .critical, "a table that is not written until an operator acts",
            effect: "queries miss the topic's new records",
            remedy: "correct the cause, or run the command, that martlet tables --describe shows",
            manual: "reference/tables.md#stopped-tables",
            .fault(
                events: ["table-stopped"], metric: "martlet_table_state",
                alerts: [
                    Alert(
                        "KafkaTableStopped", in: .tables,
                        "max by (job, table) (martlet_table_state{state=\"stopped\"}) > 0",
                        for: "1m",
                        summary: "Table {{ $labels.table }} is no longer written")
                ])),
        Condition(
            "table-failing", .warning, "a table whose writer retries after an error",
            effect: "queries miss the topic's new records",
            remedy: "check the catalog, the warehouse and the schema registry; martlet tables "
                + "--describe shows the last error",
            manual: "guides/tables.md#check-a-table",
            .fault(
                events: ["table-error"], metric: "martlet_table_state",
                alerts: [tableFailing])),
        Condition(
            "table-silent", .warning, "a table without a writer's report in the last two minutes",
            effect: "queries miss the topic's new records",
            remedy: "check that a broker with martlet.table.warehouse is running, and its log "
                + "for 'the table writer'",
            manual: "guides/tables.md#check-a-table",
            .threshold(
                metric: "martlet_table_state",
                alerts: [tableFailing])),
        Condition(
            "table-bad-records", .warning,
            "a table that lacks records, because they went to its error table",
            effect: "queries miss these records; with upsert and cdc, their keys keep the "
                + "previous rows",
            remedy: "query the error table for the causes, correct them, and run martlet tables "
                + "replay. Drop the error table once you no longer need its other records",
            manual: "guides/tables.md#bad-records",
            .fault(
                events: ["table-bad-records"], metric: "martlet_table_bad_records_total",
                alerts: [
                    Alert(
                        "KafkaTableBadRecords", in: .tables,
                        "max by (job, table) (martlet_table_bad_records_total) > 0",
                        summary: "Table {{ $labels.table }} lacks {{ $value }} records, which "
                            + "are in its error table")
                ])),
        Condition(
            "table-lag", .warning, "a table that is 15 minutes or more behind its commit interval",
            effect: "queries miss these records, and the table stops if retention deletes them "
                + "first",
            remedy: "check the speed of the warehouse and the catalog, and the load of the "
                + "broker that writes the table",
            manual: "guides/tables.md#check-a-table",
            .threshold(
                metric: "martlet_table_lag_seconds",
                alerts: [
                    Alert(
                        "KafkaTableLagging", in: .tables,
                        "max by (job, table) (martlet_table_lag_seconds - "
                            + "martlet_table_commit_interval_seconds) >= 900",
                        for: "1m",
                        summary: "Table {{ $labels.table }} is {{ $value | humanizeDuration }} "
                            + "late")
                ])),
        Condition(
            "table-connector", .warning, "a cdc table whose connector does not run",
            effect: "the table has no lag, but misses the changes of its database",
            remedy:
                "restart, resume or create the connector, or set the topic's "
                + "martlet.table.mode to none",
            manual: "guides/tables.md#copy-a-database", .advice),
        Condition(
            "table-doubt", .warning,
            "a table that another engine may have rolled back, or given rows twice",
            effect: "queries may miss records, or return them twice",
            remedy: "run martlet tables verify. Then rebuild the table, or remove its property "
                + "martlet.doubt",
            manual: "reference/tables.md#rows-in-doubt",
            .fault(
                events: ["table-doubt"], metric: "martlet_table_doubt",
                alerts: [
                    Alert(
                        "KafkaTableInDoubt", in: .tables,
                        "max by (job, table) (martlet_table_doubt) > 0",
                        summary: "The rows of table {{ $labels.table }} need a verification")
                ])),
        Condition(
            "table-retention", .critical,
            "a table whose next records will soon be deleted by retention",
            effect: "the table will stop, because it cannot be complete",
            remedy: "extend the retention until the table has caught up",
            manual: "guides/tables.md#check-a-table", .advice),
    ]
}
