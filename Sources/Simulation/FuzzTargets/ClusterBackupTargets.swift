import KafkaText
import KafkaWire
import RemoteLog

/// Fuzz targets for the objects that describe a cluster in its remote store.
let clusterBackupTargets = [FuzzTarget("cluster-backup", fuzzClusterBackup)]

/// Parses the input as a key, and as the members of a backup, a recovery point, a deletion report
/// and an owner object. The checksum is added here, because random inputs would not pass it.
private func fuzzClusterBackup(_ input: RawSpan) {
    let text = String(decoding: input.toArray(), as: UTF8.self)
    let objects = ClusterObjects([ListedObject(key: ClusterObjects.prefix + text, size: 0)])
    for token in objects.owners {
        require(OwnerConfig("\(token)")?.token == token, "a token changed in a round trip")
    }
    for mark in objects.marks where mark.term >= 0 && mark.offset >= 0 {
        let again = ClusterObjects([ListedObject(key: mark.key, size: 0)])
        require(again.marks == [mark], "a mark changed in a round trip")
    }
    for (id, retained) in objects.retained {
        let again = ClusterObjects(retained.entries.map { .init(key: $0.key(of: id), size: 0) })
        require(again.retained[id] == retained, "a retained topic changed in a round trip")
    }
    if let history = HistoryConfig(text) {
        require(history.next(id: .zero).term > history.term, "a term did not advance")
    }
    guard let members = (try? JSONValue(parsing: text))?.object?.members else { return }
    let bytes = StoredJSON.encode(members.map { ($0.name, $0.value) })
    let token = OwnerToken(generation: 0, id: .zero)
    if let owner = try? StoreOwner(decoding: bytes, token: token) {
        let again = try? StoreOwner(decoding: owner.bytes, token: token)
        require(again == owner, "an owner changed in a round trip")
    }
    if let point = try? RecoveryPoint(decoding: bytes, key: "k"), let encoded = try? point.encoded()
    {
        let again = try? RecoveryPoint(decoding: encoded, key: "k")
        require(again?.topics == point.topics, "a recovery point changed in a round trip")
    }
    if let report = try? DeletionReport(decoding: bytes, key: "k"),
        let encoded = try? report.encoded()
    {
        let again = try? DeletionReport(decoding: encoded, key: "k")
        require(again == report, "a deletion report changed in a round trip")
    }
    guard let backup = try? ClusterBackup(decoding: bytes, key: "k"),
        let encoded = try? backup.encoded()
    else { return }
    let again = try? ClusterBackup(decoding: encoded, key: "k")
    require(again?.topics == backup.topics, "the topics changed in a round trip")
    require(again?.records.count == backup.records.count, "a record was lost in a round trip")
}
