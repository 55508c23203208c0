import ConnectCore

/// Fuzz targets for the Connect converters, which parse data from other programs.
let connectTargets = [
    FuzzTarget("connect-json") { fuzzConverter($0, ["schemas.enable": "false"]) },
    FuzzTarget("connect-json-schemas") { fuzzConverter($0, [:]) },
    FuzzTarget("connect-headers", fuzzHeaders),
]

/// Checks that parsed data can be written and survives a round trip.
private func fuzzConverter(_ bytes: RawSpan, _ properties: [String: String]) {
    let name = "org.apache.kafka.connect.json.JsonConverter"
    guard var converter = try? ConnectPlugins.converters[name]?.make(properties) else {
        return require(false, "cannot create the JSON converter")
    }
    guard let data = try? converter.toConnect(topic: "t", bytes.toArray()) else { return }
    // Writing may legitimately fail: a default value with the wrong scale, or a date out of range,
    // is detected only then.
    guard let written = try? converter.fromConnect(topic: "t", data) else { return }
    let again = try? converter.toConnect(topic: "t", written)
    require(again != nil, "the JSON converter cannot read its own output")
    guard let again else { return }
    let rewritten = try? converter.fromConnect(topic: "t", again)
    require(rewritten == written, "a JSON value changed in a round trip")
}

/// Checks that any input converts to a header value and back.
private func fuzzHeaders(_ bytes: RawSpan) {
    let name = "org.apache.kafka.connect.storage.SimpleHeaderConverter"
    guard var converter = try? ConnectPlugins.headerConverters[name]?.make([:]) else {
        return require(false, "cannot create the header converter")
    }
    let data = try? converter.toConnect(topic: "t", header: "h", bytes.toArray())
    require(data != nil, "a header cannot be read")
    guard let data else { return }
    do { _ = try converter.fromConnect(topic: "t", header: "h", data) } catch {
        require(false, "a header cannot be written: \(error)")
    }
}
