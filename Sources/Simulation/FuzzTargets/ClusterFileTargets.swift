import ClusterFile

/// Fuzz targets for the file of `martlet apply`.
let clusterFileTargets = [FuzzTarget("cluster-file", fuzzClusterFile)]

/// Checks that an error names a line, and that the export of a valid file is stable.
private func fuzzClusterFile(_ input: RawSpan) {
    let text = String(decoding: input.toArray(), as: UTF8.self)
    do throws(ClusterFileError) {
        let spec = try ClusterSpec(yaml: text) { _ in "1" }
        let again = try? ClusterSpec(yaml: spec.yaml) { _ in "1" }
        require(again?.yaml == spec.yaml, "an export changed in a round trip")
    } catch {
        require(error.line >= 1 && !error.message.isEmpty, "an error lacks its line or message")
    }
}
