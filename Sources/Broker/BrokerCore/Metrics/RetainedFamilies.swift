import BrokerMetrics

extension NodeMetrics {
    /// The strays, set-aside directories and damaged journals of each directory.
    func retainedFamilies() -> [MetricFamily] {
        guard let files = view.damage?.retained else { return [] }
        let paths = view.directories.space.all.map(\.path)
        let journals = files.damagedJournals
        var labels = LabelTable()
        for path in paths { labels.add([(label("logDirectory", "logdirectory"), path)]) }
        return [
            MetricFamily(
                MetricName("martlet_log_directory_stray_bytes"), .gauge,
                "Bytes in stray directories: replicas that the broker keeps, but does not serve.",
                labels, paths.map { files.bytes(in: $0, ofStrays: true) }),
            MetricFamily(
                MetricName("martlet_log_directory_set_aside_bytes"), .gauge,
                "Bytes in the set-aside directories of the logs.", labels,
                paths.map { files.bytes(in: $0, ofStrays: false) }),
            MetricFamily(
                MetricName("martlet_log_directory_damaged_journals"), .gauge,
                "Damaged journals, whose acknowledged records the replicas may lack.", labels,
                paths.map { journals[$0] ?? 0 }),
        ]
    }
}
