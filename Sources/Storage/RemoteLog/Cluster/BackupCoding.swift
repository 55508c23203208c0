import KafkaProtocol
import KafkaText
import KafkaWire

extension ClusterBackup {
    /// The maximum size of an encoded backup, in bytes.
    package static let maxBytes = StoreRequest.maxReadBytes

    /// Returns the members of the JSON object.
    func members() throws(StoreError) -> [(String, JSONValue)] {
        var texts: [String] = []
        for record in records {
            do throws(WireError) {
                texts.append(Base64.encode(try record.encoded(version: 0)))
            } catch {
                throw StoreError(.rejected, "a metadata record cannot be encoded: \(error)")
            }
        }
        let restore = JSONValue.members([
            "choices": .strings(choices), "warnings": .strings(warnings),
            "recoveryPointMs": recoveryPointMs.map { .integer($0) },
        ])
        let optional = choices.isEmpty ? [] : [("restore", restore)]
        return [
            ("clusterId", .string(clusterID)), ("metadataOffset", .integer(metadataOffset)),
            ("nextProducerId", .integer(nextProducerID)),
            ("brokers", .array(brokers.map { .integer($0) })),
            ("topics", .array(topics.map(\.json))), ("records", .strings(texts)),
            ("omitted", .strings(omitted)),
        ] + optional
    }

    /// Returns the object's content.
    ///
    /// - Throws: `rejected` if it would be larger than `maxBytes`.
    package func encoded() throws(StoreError) -> [UInt8] {
        let bytes = StoredJSON.encode(try members())
        guard bytes.count <= Self.maxBytes else {
            throw StoreError(
                .rejected,
                "the backup of the metadata has \(bytes.count) bytes, but the limit is "
                    + "\(Self.maxBytes); delete topics, ACLs or quotas")
        }
        return bytes
    }

    /// Parses the object with this key.
    ///
    /// - Throws: `corrupt` if it is malformed, `rejected` if its format version is unknown.
    package init(decoding bytes: [UInt8], key: String) throws(StoreError) {
        try self.init(try StoredJSON(decoding: bytes, key: key, limit: Self.maxBytes))
    }

    /// Parses the result of `members`.
    init(_ root: StoredJSON) throws(StoreError) {
        self.init(
            clusterID: try root.string("clusterId"),
            metadataOffset: try root.integer("metadataOffset"))
        nextProducerID = try root.integer("nextProducerId")
        brokers = try root.nodeIDs("brokers")
        for topic in try root.objects("topics") { topics.append(try Topic(topic)) }
        for element in try root.objects("records") {
            guard let bytes = element.value.string.flatMap({ Base64.decode($0) }) else {
                throw root.invalid("records")
            }
            do throws(WireError) {
                records.append(try MetadataRecord(decoding: bytes))
            } catch {
                throw root.corrupt("a metadata record cannot be decoded: \(error)")
            }
        }
        omitted = try root.objects("omitted").compactMap(\.value.string)
        guard let value = root.value["restore"] else { return }
        let restore = StoredJSON(key: root.key, value: value)
        choices = try restore.objects("choices").compactMap(\.value.string)
        guard !choices.isEmpty else { throw restore.invalid("choices") }
        warnings = try restore.objects("warnings").compactMap(\.value.string)
        recoveryPointMs = value["recoveryPointMs"]?.int64
    }
}

extension ClusterBackup.Topic {
    fileprivate var json: JSONValue {
        let sorted = configs.sorted { $0.key < $1.key }.map { ($0.key, JSONValue.string($0.value)) }
        return .members([
            "name": .string(name), "id": .string(id.description),
            "configs": .object(JSONObject(sorted)), "partitions": .array(partitions.map(\.json)),
            "graceMs": graceMs.map { .integer($0) },
        ])
    }

    fileprivate init(_ object: StoredJSON) throws(StoreError) {
        self.init(
            name: try object.string("name"), id: try object.uuid("id"), configs: [:], partitions: []
        )
        graceMs = object.value["graceMs"]?.int64
        guard let members = object.value["configs"]?.object?.members else {
            throw object.invalid("configs")
        }
        for member in members {
            guard let text = member.value.string else { throw object.invalid(member.name) }
            configs[member.name] = text
        }
        for entry in try object.objects("partitions") {
            partitions.append(try ClusterBackup.Partition(entry))
        }
    }
}

extension ClusterBackup.Partition {
    fileprivate var json: JSONValue {
        .members([
            "replicas": .array(replicas.map { .integer($0) }), "leaderEpoch": .integer(leaderEpoch),
            "source": source?.json,
        ])
    }

    fileprivate init(_ object: StoredJSON) throws(StoreError) {
        self.init(
            replicas: try object.nodeIDs("replicas"), leaderEpoch: try object.integer("leaderEpoch")
        )
        guard !replicas.isEmpty else { throw object.invalid("replicas") }
        guard let value = object.value["source"] else { return }
        source = try ClusterBackup.Source(StoredJSON(key: object.key, value: value))
    }
}

extension ClusterBackup.Source {
    fileprivate var json: JSONValue {
        let pairs = appended.map {
            JSONValue.strings([$0.key, $0.value].map { Base64.encode($0) })
        }
        return .members([
            "generation": .integer(version.generation), "epoch": .integer(version.epoch.rawValue),
            "brokerEpoch": .integer(version.writer.brokerEpoch),
            "session": .integer(version.writer.session), "sequence": .integer(version.sequence),
            "startOffset": .integer(offsets.lowerBound.rawValue),
            "endOffset": .integer(offsets.upperBound.rawValue),
            "maxTimestamp": .integer(maxTimestamp),
            "positionLimit": positionLimit.map { .integer($0.rawValue) },
            "appended": pairs.isEmpty ? nil : .array(pairs),
        ])
    }

    fileprivate init(_ object: StoredJSON) throws(StoreError) {
        let writer = WriterID(
            generation: try object.integer("generation"),
            epoch: LeaderEpoch(try object.integer("epoch") as Int32),
            brokerEpoch: try object.integer("brokerEpoch"), session: try object.integer("session"))
        let start: Int64 = try object.integer("startOffset")
        let end: Int64 = try object.integer("endOffset")
        guard start >= 0, start <= end else { throw object.invalid("startOffset") }
        self.init(
            version: CatalogVersion(writer: writer, sequence: try object.integer("sequence")),
            offsets: Offset(start)..<Offset(end), maxTimestamp: try object.integer("maxTimestamp"))
        if object.value["positionLimit"] != nil {
            let limit: Int64 = try object.integer("positionLimit")
            guard (0...end).contains(limit) else { throw object.invalid("positionLimit") }
            positionLimit = Offset(limit)
        }
        guard object.value["appended"] != nil else { return }
        for pair in try object.objects("appended") {
            let parts = pair.value.array?.compactMap { $0.string.flatMap { Base64.decode($0) } }
            guard let parts, parts.count == 2 else { throw object.invalid("appended") }
            appended.append(.init(key: parts[0], value: parts[1]))
        }
    }
}
