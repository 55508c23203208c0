"""Scenarios of the requests about partitions, their records and transactions."""

import contextlib
import uuid

import wire
from growth_meter import ALL, BOTH, Round, Scenarios
from growth_population import CROWDED_TOPIC, FIRST_PRODUCER_ID, PLAIN_TOPIC, SEGMENT_MS
from installation import APP, NODES, OPERATOR, TRANSACTION
from martlet_server import matching, wait_for
from sessions import Session, Values, find

SCENARIOS = Scenarios()
FETCH = {"partitionMaxBytes": 1000, "forgottenTopicsData": [], "isolationLevel": 1}
LATEST = {"replicaID": -1, "timestamp": -1}


@SCENARIOS.add("ApiVersions SaslHandshake SaslAuthenticate DescribeCluster", on=BOTH)
def connections(run: Round) -> None:
    run.repeat("ApiVersions", {"clientSoftwareName": "bench", "clientSoftwareVersion": "1"})
    run.repeat("DescribeCluster", {"endpointType": BOTH.index(run.listener) + 1}, returns=("brokerID", len(NODES)))
    with contextlib.ExitStack() as stack:
        port = run.site.port(1, run.listener)
        sessions = [stack.enter_context(contextlib.closing(Session(port))) for _ in range(run.count)]
        run.each("SaslHandshake", [{"mechanism": "PLAIN"}] * run.count, sessions)
        run.each("SaslAuthenticate", [{"authBytes": f"\0{OPERATOR}\0{OPERATOR}-secret"}] * run.count, sessions)


@SCENARIOS.add("GetTelemetrySubscriptions PushTelemetry")
def telemetry(run: Round) -> None:
    instances = [{"clientInstanceID": uuid.uuid4().bytes} for _ in range(run.count)]
    subscriptions = run.each("GetTelemetrySubscriptions", instances)
    run.each("PushTelemetry", [
        instance | {"subscriptionID": subscription["subscriptionID"], "terminating": True}
        for instance, subscription in zip(instances, subscriptions, strict=True)])


@SCENARIOS.add("Produce Fetch ListOffsets OffsetForLeaderEpoch DeleteRecords DescribeProducers")
def one_partition(run: Round) -> None:
    with run.site.temporary_topics(1) as (name,):
        topic = {"name": name, "topic": name, "topicID": run.site.topic_ids[name]}
        record = topic | {"acks": -1, "records": wire.record_batch([b"x"])}
        run.target.call("Produce", record | {"records": wire.record_batch([b"x"], producer=0, epoch=0, sequence=0)})
        run.each("Produce", [record] * run.count)
        run.each("Produce", [record] * run.count, note="new client id", clients=run.site.names(run.count))
        run.repeat("Fetch", topic | FETCH, returns=("records", 1))
        run.repeat("ListOffsets", topic | LATEST)
        run.repeat("ListOffsets", topic | LATEST | {"timestamp": 1}, note="by time")
        run.repeat("OffsetForLeaderEpoch", topic)
        run.repeat("DescribeProducers", topic | {"partitionIndexes": [0]}, returns=("producerID", 1))
        run.each("DeleteRecords", [topic | {"offset": offset + 1} for offset in range(run.count)])


@SCENARIOS.add("Produce Fetch ListOffsets OffsetForLeaderEpoch DeleteRecords DescribeProducers")
def all_partitions(run: Round) -> None:
    site = run.site
    topics = [{"name": name, "topic": name, "topicID": site.topic_ids[name]} for name in site.led_topics]
    record = {"acks": -1, "records": wire.record_batch([b"x"])}
    produced, = run.each("Produce", [record | {"topicData": topics}], scope=ALL)
    offsets = {one["topicID"]: one["partitionResponses"][0]["baseOffset"] for one in produced["responses"]}
    for topic in topics:
        topic["fetchOffset"] = offsets[topic["topicID"]]
    reads: list[tuple[str, Values, str]] = [
        ("Fetch", FETCH, "records"), ("ListOffsets", LATEST, "offset"), ("OffsetForLeaderEpoch", {}, "endOffset"),
        ("DescribeProducers", {"partitionIndexes": [0]}, "activeProducers")]
    for api, values, field in reads:
        run.repeat(api, values | {"topics": topics}, scope=ALL, returns=(field, len(topics)))
    run.each("DeleteRecords", [{"topics": topics, "offset": -1}], scope=ALL)


@SCENARIOS.add("Produce InitProducerID")
def one_of_many_producers(run: Round) -> None:
    site = run.site
    run.repeat("InitProducerID", {"transactionalID": None}, site.session(1, APP), note="idempotent")
    producers = range(FIRST_PRODUCER_ID + site.next_producer, FIRST_PRODUCER_ID + site.next_producer + run.count)
    site.next_producer += run.count
    for sequence, note in enumerate(["new producer id among all", "known producer id among all"]):
        batches = [wire.record_batch([b"x"], site.segment_timestamp, producer=producer, epoch=0, sequence=sequence)
                   for producer in producers]
        run.each("Produce", [{"acks": -1, "topicID": site.topic_ids[CROWDED_TOPIC], "records": batch}
                             for batch in batches], note=note)


@SCENARIOS.add("Produce DescribeProducers")
def all_producers(run: Round) -> None:
    site = run.site
    run.repeat("DescribeProducers", {"name": CROWDED_TOPIC, "partitionIndexes": [0]}, scope=ALL,
               note="all producer ids", returns=("producerID", site.size.producer_ids))

    def segments() -> int:
        return len(matching(site.nodes[0].folder, f"data*/{CROWDED_TOPIC}-0/*.log"))

    before = segments()
    site.segment_timestamp += 2 * SEGMENT_MS
    batch = wire.record_batch([b"x"], site.segment_timestamp)
    run.each("Produce", [{"acks": -1, "topicID": site.topic_ids[CROWDED_TOPIC], "records": batch}], scope=ALL,
             note="rolls the segment of all producer ids")
    wait_for(lambda: segments() > before, "new segment")


@SCENARIOS.add("InitProducerID AddPartitionsToTxn AddOffsetsToTxn TxnOffsetCommit EndTxn WriteTxnMarkers "
               "DescribeTransactions")
def one_transaction(run: Round) -> None:
    site, names = run.site, run.site.names(run.count)
    sessions = run.coordinators(names, TRANSACTION)
    started = run.each("InitProducerID", [site.new_transactional_id(name) for name in names], sessions)
    topic = {"name": PLAIN_TOPIC, "topicID": site.topic_ids[PLAIN_TOPIC]}
    producers: list[Values] = [
        topic | {"transactionalID": name, "groupID": site.groups[0], "producerID": one["producerID"],
                 "producerEpoch": one["producerEpoch"]} for name, one in zip(names, started, strict=True)]
    run.each("AddPartitionsToTxn", [one | {"partitions": [0]} for one in producers], sessions)
    run.each("AddOffsetsToTxn", producers, sessions)
    run.each("TxnOffsetCommit", producers, run.coordinators(site.groups[:1]) * run.count)
    run.repeat("DescribeTransactions", {"transactionalIDs": names[:1]}, sessions[0], returns=("topic", 2))
    run.each("EndTxn", [one | {"committed": True} for one in producers], sessions)
    run.each("WriteTxnMarkers", [
        topic | {"producerID": FIRST_PRODUCER_ID + index, "partitionIndexes": [0]} for index in range(run.count)])


@SCENARIOS.add("ListTransactions DescribeTransactions")
def all_transactions(run: Round) -> None:
    listed = run.site.size.transactional_ids // 4
    run.repeat("ListTransactions", {}, scope=ALL, returns=("producerID", listed))
    run.repeat("ListTransactions", {"stateFilters": ["Ongoing"]}, scope=ALL, note="by state")
    run.repeat("ListTransactions", {"transactionalIDPattern": "transaction-0000.*"}, scope=ALL, note="by pattern",
               returns=("producerID", 1))
    names = run.site.coordinated(run.site.transactional_ids, TRANSACTION)
    run.repeat("DescribeTransactions", {"transactionalIDs": names}, scope=ALL, returns=("producerID", len(names)))


@SCENARIOS.add("Metadata DescribeTopicPartitions DescribeLogDirs")
def one_topic(run: Round) -> None:
    topic = {"name": PLAIN_TOPIC, "topic": PLAIN_TOPIC}
    run.repeat("Metadata", topic, returns=("leaderID", 1))
    run.repeat("Metadata", {"topics": []}, note="brokers only", returns=("nodeID", len(NODES)))
    run.repeat("DescribeTopicPartitions", topic, returns=("leaderID", 1))
    run.repeat("DescribeLogDirs", topic | {"partitions": [0]}, returns=("partitionSize", 1))


@SCENARIOS.add("Metadata DescribeTopicPartitions DescribeLogDirs")
def all_topics(run: Round) -> None:
    topics = run.site.topics
    run.repeat("Metadata", {"topics": None}, scope=ALL, returns=("leaderID", len(topics)))
    run.repeat("Metadata", {"topics": [{"name": name} for name in topics], "includeTopicAuthorizedOperations": True},
               scope=ALL, note="by name, with authorized operations", returns=("leaderID", len(topics)))
    run.repeat("DescribeLogDirs", {"topics": None}, scope=ALL, returns=("partitionSize", len(topics)))
    # A page is bounded, so a complete listing is linear only if a page costs the same at any size.
    limit = 10
    page = {"topics": [], "responsePartitionLimit": limit, "cursor": {"topicName": topics[len(topics) // 2]}}
    run.repeat("DescribeTopicPartitions", page, note=f"a page of {limit} among all", returns=("leaderID", 1))


@SCENARIOS.add("AlterReplicaLogDirs")
def replica_directories(run: Round) -> None:
    with run.site.temporary_topics(run.count) as names:
        def holders(name: str) -> list[str]:
            found = run.target.call("DescribeLogDirs", {"topic": name, "partitions": [0]})["results"]
            return [one["logDir"] for one in found if find(one, "partitionSize")]

        directories = {str(run.site.nodes[0].folder / name) for name in ("data", "data-2")}
        others = {name: (directories - set(wait_for(lambda name=name: holders(name), "replica"))).pop()
                  for name in names}
        run.each("AlterReplicaLogDirs", [{"path": others[name], "name": name, "partitions": [0]} for name in names])
        wait_for(lambda: all(holders(name) == [others[name]] for name in names), "move of the replicas")
