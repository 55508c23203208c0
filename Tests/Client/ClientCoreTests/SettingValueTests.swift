import Testing

@testable import ClientCore

/// Tests parsing of setting values, and defaults that derive from other settings.
@Suite struct SettingValueTests {
    private let bootstrap = ["bootstrap.servers": "b:1"]
    private func producer(_ properties: [String: String]) throws -> ProducerSettings {
        try ProducerSettings(properties: bootstrap.merging(properties) { $1 })
    }
    private func consumer(_ properties: [String: String]) throws -> ConsumerSettings {
        try ConsumerSettings(properties: bootstrap.merging(properties) { $1 })
    }

    // MARK: Whitespace and letter case

    @Test func trimsWhitespaceAroundValues() throws {
        let settings = try producer([
            "linger.ms": " 7 ", "batch.size": "100\t", "enable.idempotence": "TRUE ",
            "acks": "all ", "compression.type": " zstd\r\n", "compression.zstd.level": " 4 ",
            "transactional.id": " x ", "client.id": " me ", "partitioner": "consistent_random ",
            "security.protocol": " ssl ", "metadata.recovery.strategy": " None ",
            "buffer.memory": " 4294967296 ",
        ])
        #expect(settings.linger == .milliseconds(7) && settings.batchSize == 100)
        #expect(settings.isIdempotent && settings.acks == .all)
        #expect(settings.compression == .zstd && settings.compressionLevel == 4)
        #expect(settings.transactionalID == "x" && settings.network.clientID == "me")
        #expect(settings.partitioning == .crc32 && settings.bufferMemory == 1 << 32)
        #expect(settings.network.tls != nil && !settings.network.rebootstraps)
    }

    @Test func consumerTrimsWhitespaceToo() throws {
        let settings = try consumer([
            "group.id": "g ", "group.protocol": " Consumer", "enable.auto.commit": "False ",
            "isolation.level": "read_committed ", "auto.offset.reset": " earliest ",
            "group.instance.id": "i ", "client.rack": " r", "check.crcs": "FALSE",
            "bootstrap.servers": "\tb:1 ,\tc:2 ", "max.poll.interval.ms": "5000 ",
        ])
        let group = try #require(settings.group)
        #expect(group.id == "g" && group.groupProtocol == .consumer && !group.commitsAutomatically)
        #expect(group.instanceID == "i" && group.rebalanceTimeout == .seconds(5))
        #expect(settings.isolation == .readCommitted && settings.offsetReset == .earliest)
        #expect(settings.rack == "r" && !settings.checksCRCs)
        let assignors = try consumer([
            "group.id": "g",
            "partition.assignment.strategy":
                "org.apache.kafka.clients.consumer.StickyAssignor , range\t",
        ]).group?.assignors
        #expect(assignors == [.sticky, .range])
    }

    @Test(arguments: ["yes", "tru e", "", "1"]) func rejectsInvalidBooleans(text: String) throws {
        #expect(throws: ClientError.self) { try producer(["enable.idempotence": text]) }
    }

    // MARK: Idempotence

    @Test(arguments: [("retries", "0"), ("acks", "1"), ("acks", "0")])
    func conflictDisablesIdempotenceUnlessExplicit(key: String, value: String) throws {
        let settings = try producer([key: value])
        #expect(!settings.isIdempotent)
        try settings.validate()
        for asked in [["enable.idempotence": "true"], ["transactional.id": "x"]] {
            let both = try producer(asked.merging([key: value]) { $1 })
            let error = #expect(throws: ClientError.self) { try both.validate() }
            let (name, _) = try #require(asked.first)
            #expect("\(error as Any)".contains(name) && "\(error as Any)".contains("\(key)="))
        }
    }

    @Test func idempotenceRejectsSixInFlightRequests() throws {
        let most = "max.in.flight.requests.per.connection"
        #expect(throws: ClientError.self) { try producer([most: "6"]).validate() }
        try producer([most: "6", "enable.idempotence": "false"]).validate()
        try producer([most: "5"]).validate()
    }

    @Test func settingsInCodeFollowTheSameRules() throws {
        var settings = try producer([:])
        settings.retries = 0
        #expect(!settings.isIdempotent)
        settings.isIdempotent = true
        #expect(throws: ClientError.self) { try settings.validate() }
        settings.retries = 1
        try settings.validate()
    }

    // MARK: Interdependent timeouts

    @Test func deliveryTimeoutFollowsRequestTimeout() throws {
        #expect(try producer([:]).deliveryTimeout == .seconds(120))
        let long = try producer(["request.timeout.ms": "130000", "linger.ms": "10"])
        #expect(long.deliveryTimeout == .milliseconds(130_010))
        try long.validate()
        let error = #expect(throws: ClientError.self) {
            try producer(["request.timeout.ms": "130000", "delivery.timeout.ms": "130004"])
                .validate()
        }
        #expect("\(error as Any)".contains("delivery.timeout.ms"))
        #expect("\(error as Any)".contains("request.timeout.ms"))
        try producer(["request.timeout.ms": "130000", "delivery.timeout.ms": "130005"]).validate()
        let admin = try AdminSettings(
            properties: ["bootstrap.servers": "b:1", "request.timeout.ms": "130000"])
        #expect(admin.apiTimeout == .seconds(130))
    }

    @Test func heartbeatIntervalMustBeBelowSessionTimeout() throws {
        let short = try consumer(["group.id": "g", "session.timeout.ms": "3000"])
        #expect(short.group?.heartbeatInterval == .seconds(1))
        try short.validate()
        let both = ["session.timeout.ms": "3000", "heartbeat.interval.ms": "3000"]
        let settings = try consumer(both.merging(["group.id": "g"]) { $1 })
        #expect(throws: ClientError.self) { try settings.validate() }
        #expect(try consumer(["group.id": "g"]).group?.heartbeatInterval == .seconds(3))
    }

    @Test func backoffAloneAlsoSetsItsMaximum() throws {
        let alone = try producer(["reconnect.backoff.ms": "70"]).network
        #expect(alone.reconnectBackoffMax == .milliseconds(70))
        let both = ["reconnect.backoff.max.ms": "900", "reconnect.backoff.ms": "70"]
        #expect(try producer(both).network.reconnectBackoffMax == .milliseconds(900))
        let long = try producer(["retry.backoff.ms": "5000"]).network
        #expect(long.retryBackoffMax == .seconds(5))
        let connecting = try producer(["socket.connection.setup.timeout.ms": "60000"]).network
        #expect(connecting.connectTimeoutMax == .seconds(60))
    }

    // MARK: Offset reset

    @Test(arguments: [
        ("PT1H", Duration.seconds(3600)), ("P7D", .seconds(604_800)),
        ("pt0.5s", .milliseconds(500)),
        ("P1DT2H3M4.000000005S", .seconds(93_784) + .nanoseconds(5)), ("PT1H-30M", .seconds(1800)),
        ("-PT-1M", .seconds(60)), ("PT0S", .zero), ("PT36500000H", .seconds(131_400_000_000)),
    ])
    func parsesResetAgeAsISO8601Duration(text: String, age: Duration) throws {
        let settings = try consumer(["auto.offset.reset": "by_duration:\(text)"])
        #expect(settings.offsetResetAge == age)
    }

    @Test(arguments: [
        "", "1H", "P", "PT", "PT1", "P1H", "PT1D", "PT1M1H", "PT1.5M", "PT.5S", "P 1D", "PT1S1S",
        "PT1.0000000001S", "P99999999999999999D", "PTT1S", "PT-1S",
    ])
    func rejectsInvalidDuration(text: String) {
        #expect(throws: ClientError.self) {
            try consumer(["auto.offset.reset": "by_duration:\(text)"])
        }
    }

    @Test func lastOffsetResetSettingWins() throws {
        var settings = try consumer(["auto.offset.reset": "by_duration:PT1H"])
        settings.offsetReset = .earliest
        #expect(settings.offsetResetAge == nil)
    }

    // MARK: Ignored settings

    @Test func reportsPropertiesWithoutEffect() throws {
        let classic = try consumer([
            "group.id": "g", "group.remote.assignor": "uniform", "session.timeout.ms": "6000",
            "max.poll.records": "10",
        ])
        #expect(
            classic.network.unusedProperties.keys.sorted()
                == ["group.remote.assignor", "max.poll.records"])
        let modern = try consumer([
            "group.id": "g", "group.remote.assignor": "uniform", "session.timeout.ms": "6000",
            "group.protocol": "consumer",
        ])
        #expect(modern.network.unusedProperties.keys.sorted() == ["session.timeout.ms"])
        #expect(try consumer(["enable.auto.commit": "true"]).network.unusedProperties.count == 1)
        #expect(try consumer(["enable.auto.commit": "false"]).network.unusedProperties.isEmpty)
    }
}
