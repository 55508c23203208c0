"""Scenarios of the requests about classic, consumer, share and streams groups."""

import base64
import struct

from growth_meter import ALL, Round, Scenarios
from growth_population import OFFSETS_PER_GROUP, PLAIN_TOPIC, consumer_member, streams_member
from installation import APP, SHARE, TRANSACTION
from sessions import Session, Values, find, require

SCENARIOS = Scenarios()
SUBSCRIPTION = struct.pack(">hih", 0, 1, len(PLAIN_TOPIC)) + PLAIN_TOPIC.encode() + struct.pack(">i", -1)


def delete_groups(groups: list[str], sessions: list[Session]) -> None:
    for group, session in zip(groups, sessions, strict=True):
        session.call("DeleteGroups", {"groupsNames": [group]})


def members_of(groups: list[str], epoch: int) -> list[Values]:
    return [{"groupID": group, "memberID": "member", "memberEpoch": epoch} for group in groups]


@SCENARIOS.add("FindCoordinator OffsetCommit OffsetFetch OffsetDelete DeleteGroups")
def one_group(run: Round) -> None:
    site, groups = run.site, run.site.names(run.count)
    sessions = run.coordinators(groups)
    run.repeat("FindCoordinator", {"coordinatorKeys": groups[:1]})
    topics = [{"topicID": site.topic_ids[name]} for name in (PLAIN_TOPIC, site.topics[0])]
    run.each("OffsetCommit", [{"groupID": group, "topics": topics} for group in groups], sessions, note="new group")
    run.each("OffsetCommit", [{"groupID": group, "topics": topics, "committedOffset": 1} for group in groups], sessions)
    run.repeat("OffsetFetch", {"groupID": groups[0], "topics": None}, sessions[0], returns=("committedOffset", 2))
    run.each("OffsetDelete", [{"groupID": group, "name": PLAIN_TOPIC} for group in groups], sessions)
    run.each("DeleteGroups", [{"groupsNames": [group]} for group in groups], sessions)


@SCENARIOS.add("JoinGroup SyncGroup Heartbeat LeaveGroup DescribeGroups")
def classic_members(run: Round) -> None:
    groups = run.site.names(run.count)
    sessions = run.coordinators(groups)
    members: list[Values] = [
        {"groupID": group, "sessionTimeoutMs": 60_000, "rebalanceTimeoutMs": 60_000, "protocolType": "consumer",
         "name": "range", "protocolName": "range", "metadata": SUBSCRIPTION} for group in groups]
    for member, session in zip(members, sessions, strict=True):
        member["memberID"] = session.call("JoinGroup", member, ["MEMBER_ID_REQUIRED"])["memberID"]
    for member, joined in zip(members, run.each("JoinGroup", members, sessions), strict=True):
        member["generationID"] = joined["generationID"]
    run.each("SyncGroup", members, sessions)
    run.repeat("Heartbeat", members[0], sessions[0])
    run.repeat("DescribeGroups", {"groups": groups[:1]}, sessions[0], returns=("memberID", 1))
    run.each("LeaveGroup", members, sessions)
    delete_groups(groups, sessions)


@SCENARIOS.add("ConsumerGroupHeartbeat ConsumerGroupDescribe")
def consumer_members(run: Round) -> None:
    api, groups = "ConsumerGroupHeartbeat", run.site.names(run.count)
    sessions = run.coordinators(groups)
    joined = run.each(api, [consumer_member(group) for group in groups], sessions, note="join")
    run.repeat(api, run.site.await_assignment(sessions[0], api, members_of(groups, 0)[0], joined[0]), sessions[0])
    run.repeat("ConsumerGroupDescribe", {"groupIDs": groups[:1]}, sessions[0], returns=("memberID", 1))
    run.each(api, members_of(groups, -1), sessions, note="leave")
    delete_groups(groups, sessions)


@SCENARIOS.add("ConsumerGroupHeartbeat")
def subscription_to_all_topics(run: Round) -> None:
    api = "ConsumerGroupHeartbeat"
    subscriptions: dict[str, Values] = {
        "join by name": {"subscribedTopicNames": run.site.topics},
        "join by pattern": {"subscribedTopicNames": None, "subscribedTopicRegex": "topic-.*"}}
    for note, subscription in subscriptions.items():
        groups = run.site.names(1)
        sessions = run.coordinators(groups)
        joined, = run.each(api, [consumer_member(groups[0]) | subscription], sessions, scope=ALL, note=note)
        run.site.await_assignment(sessions[0], api, members_of(groups, 0)[0], joined)
        sessions[0].call(api, members_of(groups, -1)[0])
        delete_groups(groups, sessions)


@SCENARIOS.add("StreamsGroupHeartbeat StreamsGroupDescribe StreamsGroupTopologyDescriptionUpdate")
def streams_members(run: Round) -> None:
    api, groups = "StreamsGroupHeartbeat", run.site.names(run.count)
    sessions = run.coordinators(groups)
    joined = run.each(api, [streams_member(group) for group in groups], sessions, note="join")
    member = members_of(groups, joined[0]["memberEpoch"])[0]
    run.repeat(api, member, sessions[0])
    run.repeat("StreamsGroupDescribe", {"groupIDs": groups[:1]}, sessions[0], returns=("memberID", 1))
    run.repeat("StreamsGroupTopologyDescriptionUpdate", member, sessions[0], note="rejected: not supported",
               allowed=["UNSUPPORTED_VERSION"])
    run.each(api, members_of(groups, -1), sessions, note="leave")
    delete_groups(groups, sessions)


@SCENARIOS.add("AlterShareGroupOffsets ShareGroupHeartbeat ShareFetch ShareAcknowledge ShareGroupDescribe "
               "DescribeShareGroupOffsets DeleteShareGroupOffsets")
def share_members(run: Round) -> None:
    api, site, groups = "ShareGroupHeartbeat", run.site, run.site.names(run.count)
    sessions, offsets = run.coordinators(groups), [site.new_share_group(group) for group in groups]
    run.each("AlterShareGroupOffsets", offsets, sessions)
    members = members_of(groups, 0)
    joined = run.each(api, [one | {"subscribedTopicNames": [PLAIN_TOPIC]} for one in members], sessions, note="join")
    run.repeat(api, site.await_assignment(sessions[0], api, members[0], joined[0]), sessions[0])
    readers = [one | {"topicID": site.topic_ids[PLAIN_TOPIC], "forgottenTopicsData": []} for one in members]
    fetch = {"maxWaitMs": 30_000, "minBytes": 1, "maxRecords": 1, "batchSize": 1, "acknowledgementBatches": []}
    fetched = run.each("ShareFetch", [one | fetch for one in readers])
    require(all(find(one, "firstOffset") == [0] for one in fetched), "ShareFetch acquired no record")
    run.each("ShareAcknowledge", [one | {"shareSessionEpoch": -1, "acknowledgeTypes": [1]} for one in readers])
    run.repeat("ShareGroupDescribe", {"groupIDs": groups[:1]}, sessions[0], returns=("memberID", 1))
    run.repeat("DescribeShareGroupOffsets", {"groupID": groups[0], "topics": None}, sessions[0], returns=("lag", 1))
    run.each(api, members_of(groups, -1), sessions, note="leave")
    run.each("DeleteShareGroupOffsets", offsets, sessions)
    delete_groups(groups, sessions)


@SCENARIOS.add("InitializeShareGroupState ReadShareGroupState WriteShareGroupState ReadShareGroupStateSummary "
               "DeleteShareGroupState")
def share_state(run: Round) -> None:
    topic, groups = run.site.topic_ids[PLAIN_TOPIC], run.site.names(run.count)
    encoded = base64.urlsafe_b64encode(topic).decode().rstrip("=")
    sessions = run.coordinators([f"{group}:{encoded}:0" for group in groups], SHARE)
    states = [{"groupID": group, "topicID": topic, "stateEpoch": 1} for group in groups]
    run.each("InitializeShareGroupState", states, sessions)
    run.each("ReadShareGroupState", states, sessions)
    run.each("WriteShareGroupState", [one | {"deliveryState": 2, "deliveryCount": 1} for one in states], sessions)
    run.repeat("ReadShareGroupStateSummary", states[0], sessions[0], returns=("startOffset", 1))
    run.each("DeleteShareGroupState", states, sessions)


@SCENARIOS.add("FindCoordinator ListGroups DescribeGroups OffsetFetch")
def all_groups(run: Round) -> None:
    site = run.site
    groups = site.coordinated(site.groups)
    run.repeat("FindCoordinator", {"coordinatorKeys": site.groups}, scope=ALL, returns=("key", len(site.groups)))
    run.repeat("FindCoordinator", {"keyType": TRANSACTION, "coordinatorKeys": site.transactional_ids}, scope=ALL,
               note="transactional ids", returns=("key", len(site.transactional_ids)))
    run.repeat("ListGroups", {}, scope=ALL, returns=("groupID", len(groups)))
    run.repeat("ListGroups", {}, site.session(1, APP), scope=ALL, note="authorized group by group",
               returns=("groupID", len(groups)))
    run.repeat("DescribeGroups", {"groups": groups, "includeAuthorizedOperations": True}, scope=ALL,
               returns=("groupID", len(groups)))
    run.repeat("OffsetFetch", {"groups": [{"groupID": group} for group in groups], "topics": None}, scope=ALL,
               returns=("committedOffset", len(groups) * min(OFFSETS_PER_GROUP, len(site.topics))))


@SCENARIOS.add("ConsumerGroupDescribe ShareGroupDescribe StreamsGroupDescribe DescribeShareGroupOffsets")
def all_groups_of_a_type(run: Round) -> None:
    site = run.site
    for api, names in [("ConsumerGroupDescribe", site.consumer_groups), ("StreamsGroupDescribe", site.streams_groups),
                       ("ShareGroupDescribe", site.share_groups)]:
        groups = site.coordinated(names)
        run.repeat(api, {"groupIDs": groups}, scope=ALL, returns=("groupID", len(groups)))
    run.repeat("DescribeShareGroupOffsets", {"groups": [{"groupID": group} for group in groups], "topics": None},
               scope=ALL, returns=("lag", len(groups)))


@SCENARIOS.add("OffsetCommit OffsetFetch OffsetDelete DeleteGroups")
def many_offsets(run: Round) -> None:
    site = run.site
    # The offsets of one request must fit into one batch of `__consumer_offsets`.
    topics = [{"name": name, "topicID": site.topic_ids[name]} for name in site.topics[::4]]
    group, = site.names(1)
    sessions, offsets = run.coordinators([group]), {"groupID": group, "topics": topics}
    run.each("OffsetCommit", [offsets], sessions, scope=ALL, note="a quarter of the topics")
    run.repeat("OffsetFetch", offsets | {"topics": None}, sessions[0], scope=ALL, note="a quarter of the topics",
               returns=("committedOffset", len(topics)))
    run.each("OffsetDelete", [offsets], sessions, scope=ALL, note="a quarter of the topics")
    delete_groups([group], sessions)
    groups = site.coordinated(site.names(3 * len(site.groups) // 20 + 30))
    site.send_to_coordinators("OffsetCommit", groups, site.offsets)
    run.each("DeleteGroups", [{"groupsNames": groups}], scope=ALL, note="5% of the groups")
