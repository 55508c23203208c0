import ClusterFile

/// Fuzz targets for the file of `martlet apply`.
let clusterFileTargets = [FuzzTarget("cluster-file", fuzzClusterFile)]

/// Checks that an error names a line, and that the export of a valid file is stable and applies.
private func fuzzClusterFile(_ input: RawSpan) {
    let text = String(decoding: input.toArray(), as: UTF8.self)
    do throws(ClusterFileError) {
        let spec = try ClusterSpec(files: [("input", text)]) { _ in "1" }
        let again = try? ClusterSpec(files: [("export", spec.yaml)]) { _ in "1" }
        require(again?.yaml == spec.yaml, "an export changed in a round trip")
        let plan = ClusterPlan(from: ClusterSpec(), to: again ?? spec, .init())
        require(plan.problems.isEmpty, "an export cannot be applied to an empty cluster")
    } catch {
        require(error.place.file == "input" && error.place.line >= 1, "an error lacks its place")
        require(!error.message.isEmpty, "an error lacks its message")
    }
}
