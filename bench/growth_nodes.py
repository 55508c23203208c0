"""Scenarios of the requests between nodes. One that would change the quorum is sent so that it is rejected."""

import itertools
import socket
import uuid

from growth_meter import BOTH, Round, Scenarios
from growth_population import PLAIN_TOPIC
from installation import CONTROLLER, METADATA_LOG, NODES, OPERATOR, new_topic
from quorum_wire import compact
from sessions import Values, check, errors, find

SCENARIOS = Scenarios()
METADATA_LOG_ID = (1).to_bytes(16)
FEATURES = [{"name": f"{name}.version", "maxSupportedVersion": 1000} for name in (
    "metadata", "kraft", "transaction", "group", "eligible.leader.replicas", "share", "streams")]
FIRST_ABSENT_NODE = 100


def absent_nodes(run: Round, reserved: socket.socket, id_field: str) -> list[Values]:
    """Returns the registrations of nodes that do not run. Their address is that of a socket that does not listen."""
    reserved.bind(("127.0.0.1", 0))
    listeners = [{"name": "CLIENT", "host": "127.0.0.1", "port": reserved.getsockname()[1]}]
    return [{id_field: FIRST_ABSENT_NODE + index, "clusterID": run.site.cluster.id, "incarnationID": uuid.uuid4().bytes,
             "listeners": listeners, "features": FEATURES, "logDirs": [uuid.uuid4().bytes for _ in range(2)]}
            for index in range(run.count)]


@SCENARIOS.add("BrokerRegistration BrokerHeartbeat AllocateProducerIDs AssignReplicasToDirs", on=[CONTROLLER])
def broker_lifecycle(run: Round) -> None:
    site = run.site
    with socket.socket() as reserved:
        brokers = absent_nodes(run, reserved, "brokerID")
        for broker, registered in zip(brokers, run.each("BrokerRegistration", brokers), strict=True):
            broker["brokerEpoch"] = registered["brokerEpoch"]
        run.repeat("BrokerHeartbeat", brokers[0] | {"wantFence": True}, note="of a broker that stays fenced")
        run.each("AllocateProducerIDs", brokers)
        name, = site.names(1)
        site.create_topics([new_topic(name, replicas=[1, 2, FIRST_ABSENT_NODE])])
        run.each("AssignReplicasToDirs", [
            brokers[0] | {"id": brokers[0]["logDirs"][index % 2], "topicID": site.topic_ids[name]}
            for index in range(run.count)])
        site.delete_topics([name])
        for broker in brokers:
            run.target.call("UnregisterBroker", broker)


@SCENARIOS.add("UnregisterBroker UnregisterController", on=BOTH)
def unregistration(run: Round) -> None:
    with socket.socket() as reserved:
        brokers = absent_nodes(run, reserved, "brokerID")
        for broker in brokers:
            run.site.session(run.controller, OPERATOR, CONTROLLER).call("BrokerRegistration", broker)
        run.each("UnregisterBroker", brokers, note="without partitions")
    run.repeat("UnregisterController", {"controllerID": FIRST_ABSENT_NODE - 1}, note="rejected: unknown controller",
               allowed=["UNSUPPORTED_VERSION", "CONTROLLER_ID_NOT_REGISTERED"])


@SCENARIOS.add("AlterPartition", on=[CONTROLLER])
def isr_change(run: Round) -> None:
    """Shrinks ISRs in the name of their leader."""
    site = run.site
    isr = [{"brokerID": number, "brokerEpoch": site.broker_epochs[number]} for number in NODES]
    stale = ["INVALID_UPDATE_VERSION"]

    def current_epoch(unchanged: Values) -> int:
        """No other response has a partition's epoch, which rises as the brokers report their directories."""
        responses = (run.target.call("AlterPartition", unchanged | {"partitionEpoch": epoch}, stale)
                     for epoch in itertools.count())
        return int(next(find(one, "partitionEpoch")[0] for one in responses if not errors(one)))

    with site.temporary_topics(run.count) as names:
        site.settle(0.1)
        requests = [isr[0] | {"topicID": site.topic_ids[name], "newIsrWithEpochs": isr} for name in names]
        run.each("AlterPartition", [
            request | {"partitionEpoch": current_epoch(request), "newIsrWithEpochs": isr[:2]} for request in requests])


@SCENARIOS.add("Envelope", on=[CONTROLLER])
def forwarding(run: Round) -> None:
    inner = run.target.encode("ListPartitionReassignments", {"topics": [{"name": PLAIN_TOPIC}]})[4:]
    principal = b"\0\0" + compact(b"User") + compact(OPERATOR.encode()) + b"\0\0"
    envelope = {"requestData": inner, "requestPrincipal": principal, "clientHostAddress": bytes([127, 0, 0, 1])}
    run.repeat("Envelope", envelope, note="ListPartitionReassignments")
    response = run.target.call("Envelope", envelope)["responseData"]
    check("Envelope", run.target.decode("ListPartitionReassignments", response))


@SCENARIOS.add("Fetch FetchSnapshot Vote BeginQuorumEpoch EndQuorumEpoch UpdateRaftVoter", on=[CONTROLLER])
def quorum(run: Round) -> None:
    other = run.controller % len(NODES) + 1
    log = {"clusterID": run.site.cluster.id, "topicName": METADATA_LOG, "currentLeaderEpoch": run.quorum_epoch}
    run.repeat("Fetch", log | {"topicID": METADATA_LOG_ID, "maxBytes": 1, "partitionMaxBytes": 1,
                               "lastFetchedEpoch": 0, "forgottenTopicsData": []}, returns=("records", 1))
    run.repeat("FetchSnapshot", log | {"name": METADATA_LOG, "endOffset": 1},
               note="rejected: unknown snapshot", allowed=["SNAPSHOT_NOT_FOUND"])
    candidate = {"voterID": run.controller, "replicaID": other, "replicaEpoch": run.quorum_epoch, "preVote": True}
    run.repeat("Vote", log | candidate, note="rejected: pre-vote with an empty log")
    former_leader = log | {"voterID": run.controller, "leaderID": other, "leaderEndpoints": []}
    for api in ("BeginQuorumEpoch", "EndQuorumEpoch"):
        run.repeat(api, former_leader, note="rejected: old epoch", allowed=["FENCED_LEADER_EPOCH"])
    run.repeat("UpdateRaftVoter", log | unknown_voter(run), note="rejected: unknown voter",
               allowed=["VOTER_NOT_FOUND", "UNSUPPORTED_VERSION"])


def unknown_voter(run: Round) -> Values:
    return {"clusterID": run.site.cluster.id, "voterID": FIRST_ABSENT_NODE, "voterDirectoryID": uuid.uuid4().bytes,
            "name": "CONTROLLER", "host": "127.0.0.1", "port": run.site.port(1, CONTROLLER), "maxSupportedVersion": 1}


@SCENARIOS.add("DescribeQuorum AddRaftVoter RemoveRaftVoter", on=BOTH)
def voters(run: Round) -> None:
    run.repeat("DescribeQuorum", {"topicName": METADATA_LOG}, returns=("replicaID", len(NODES)))
    for api in ("AddRaftVoter", "RemoveRaftVoter"):
        run.repeat(api, unknown_voter(run), note="rejected: static quorum", allowed=["UNSUPPORTED_VERSION"])


@SCENARIOS.add("ControllerRegistration", on=[CONTROLLER])
def controller_registration(run: Round) -> None:
    """Comes last, because the default `metadata.version` cannot remove the registration."""
    with socket.socket() as reserved:
        controllers = absent_nodes(run, reserved, "controllerID")
        run.each("ControllerRegistration", [one | {"controllerID": FIRST_ABSENT_NODE} for one in controllers])
