/// The level of detail of a scrape (`/metrics?detail=`).
public enum MetricsDetail: String, CaseIterable, Sendable {
    /// Every series.
    case full
    /// Totals for each topic and each group, without the series of their partitions.
    case summary
}
