"""Scenarios of the administrative requests, most of which both a broker and the controller accept."""

from growth_meter import ALL, BOTH, Round, Scenarios
from growth_population import OWN_TOKEN, PLAIN_TOPIC, numbered, quota, scram_user
from installation import (
    BROKER, BROKER_CONFIG, GROUP_CONFIG, LITERAL, METRICS_CONFIG, TOPIC_ACL, TOPIC_CONFIG, acl, new_topic)
from sessions import Values, find, require

SCENARIOS = Scenarios()
ANY_ACL = {"resourceTypeFilter": 1, "resourceNameFilter": None, "patternTypeFilter": 1, "principalFilter": None,
           "hostFilter": None, "operation": 1, "permissionType": 1}
MATCH = 2


def topic_config(name: str, retention_ms: int = 0) -> Values:
    return {"resourceType": TOPIC_CONFIG, "resourceName": name, "configurationKeys": None, "name": "retention.ms",
            "value": str(retention_ms)}


@SCENARIOS.add("CreateTopics AlterConfigs IncrementalAlterConfigs CreatePartitions DeleteTopics", on=BOTH)
def topic_changes(run: Round) -> None:
    names = run.site.names(run.count)
    run.each("CreateTopics", [new_topic(name) for name in names])
    run.site.await_topic(names[-1])
    run.each("AlterConfigs", [topic_config(name, 10_000_000) for name in names])
    run.each("IncrementalAlterConfigs", [topic_config(name, 20_000_000) for name in names])
    run.each("CreatePartitions", [{"name": name, "count": 2, "assignments": None} for name in names])
    run.each("DeleteTopics", [{"name": name} for name in names])


@SCENARIOS.add("AlterPartitionReassignments ElectLeaders ListPartitionReassignments", on=BOTH)
def leadership(run: Round) -> None:
    with run.site.temporary_topics(run.count) as names:
        run.each("AlterPartitionReassignments", [{"name": name, "replicas": [2, 3, 1]} for name in names])
        run.repeat("ListPartitionReassignments", {"topics": [{"name": names[0], "partitionIndexes": [0]}]})
        # The controller's periodic election of preferred leaders may come first.
        run.each("ElectLeaders", [{"topic": name, "partitions": [0]} for name in names],
                 allowed=["ELECTION_NOT_NEEDED"])
    run.repeat("ListPartitionReassignments", {}, scope=ALL)
    run.repeat("ElectLeaders", {"topicPartitions": None}, scope=ALL)


@SCENARIOS.add("DescribeConfigs", on=BOTH)
def one_config(run: Round) -> None:
    run.repeat("DescribeConfigs", topic_config(PLAIN_TOPIC), returns=("configSource", 10))
    node = {"resourceType": BROKER_CONFIG, "resourceName": str(1 if run.listener == BROKER else run.controller)}
    run.repeat("DescribeConfigs", node | {"configurationKeys": None}, note="node", returns=("configSource", 100))


@SCENARIOS.add("DescribeConfigs ListConfigResources")
def all_configs(run: Round) -> None:
    topics = run.site.topics
    run.repeat("DescribeConfigs", {"resources": [topic_config(name) for name in topics]}, scope=ALL,
               returns=("resourceName", len(topics)))
    run.repeat("ListConfigResources", {}, scope=ALL, returns=("resourceName", len(topics)))
    run.repeat("ListConfigResources", {"resourceTypes": [METRICS_CONFIG]}, note="the metrics subscription",
               returns=("resourceName", 1))


@SCENARIOS.add("IncrementalAlterConfigs")
def other_configs(run: Round) -> None:
    config = {"resourceType": GROUP_CONFIG, "name": "consumer.session.timeout.ms", "value": "50000"}
    groups = [config | {"resourceName": name} for name in run.site.names(run.count)]
    run.each("IncrementalAlterConfigs", groups, note="group")
    run.target.call("IncrementalAlterConfigs", {"resources": groups, "configOperation": 1})
    default = {"resourceType": BROKER_CONFIG, "name": "log.retention.ms", "value": str(10**9 + next(run.site.serial))}
    run.each("IncrementalAlterConfigs", [default], scope=ALL, note="a default of all topics")


@SCENARIOS.add("DescribeAcls CreateAcls DeleteAcls", on=BOTH)
def one_acl(run: Round) -> None:
    topic = {"resourceTypeFilter": TOPIC_ACL, "resourceNameFilter": run.site.topics[0]}
    filters: dict[str, Values] = {
        "resource": topic | {"patternTypeFilter": LITERAL}, "patterns that match": topic | {"patternTypeFilter": MATCH},
        "principal": {"principalFilter": "User:user-000000"}}
    for note, fields in filters.items():
        run.repeat("DescribeAcls", ANY_ACL | fields, note=note, returns=("principal", 1))
    acls = [acl(TOPIC_ACL, name, name) for name in run.site.names(run.count)]
    run.each("CreateAcls", acls)
    require(all(find(one, "principal") for one in run.each("DeleteAcls", acls)), "DeleteAcls matched nothing")


@SCENARIOS.add("AlterClientQuotas AlterUserScramCredentials DescribeUserScramCredentials", on=BOTH)
def one_user(run: Round) -> None:
    names = run.site.names(run.count)
    quotas = [quota("user", name) for name in names]
    run.each("AlterClientQuotas", quotas)
    run.target.call("AlterClientQuotas", {"entries": quotas, "remove": True})
    run.each("AlterUserScramCredentials", [scram_user(name) | {"deletions": []} for name in names])
    run.each("AlterUserScramCredentials", [scram_user(name) | {"upsertions": []} for name in names], note="delete")
    run.repeat("DescribeUserScramCredentials", {"name": "user-000000"}, returns=("iterations", 1))


@SCENARIOS.add("DescribeClientQuotas")
def quota_listings(run: Round) -> None:
    run.repeat("DescribeClientQuotas", {"entityType": "user", "match": "user-000000", "strict": True},
               returns=("key", 1))
    run.repeat("DescribeClientQuotas", {"components": []}, scope=ALL, returns=("key", run.site.size.quotas))


@SCENARIOS.add("CreateDelegationToken RenewDelegationToken ExpireDelegationToken DescribeDelegationToken", on=BOTH)
def one_token(run: Round) -> None:
    tokens = [{"hmac": one["hmac"]} for one in run.each("CreateDelegationToken", [OWN_TOKEN] * run.count)]
    run.each("RenewDelegationToken", [token | {"renewPeriodMs": 3_600_000} for token in tokens])
    run.each("ExpireDelegationToken", [token | {"expiryTimePeriodMs": -1} for token in tokens])
    run.repeat("DescribeDelegationToken", {"principalType": "User", "principalName": "app"}, note="owner without any")


@SCENARIOS.add("DescribeAcls DescribeUserScramCredentials DescribeDelegationToken", on=BOTH)
def security_listings(run: Round) -> None:
    size = run.site.size
    run.repeat("DescribeAcls", ANY_ACL, scope=ALL, returns=("principal", size.acls))
    run.repeat("DescribeUserScramCredentials", {"users": None}, scope=ALL, returns=("iterations", size.users))
    run.repeat("DescribeDelegationToken", {"owners": None}, scope=ALL, returns=("tokenID", size.tokens))


@SCENARIOS.add("UpdateFeatures", on=BOTH)
def features(run: Round) -> None:
    run.repeat("UpdateFeatures", {"feature": "group.version", "maxVersionLevel": 1}, note="to the current level")


@SCENARIOS.add("CreateTopics CreatePartitions DeleteTopics")
def many_topics(run: Round) -> None:
    note, names = "0.5% of the topics", run.site.names(max(1, run.site.size.topics // 200))
    run.each("CreateTopics", [{"topics": [new_topic(name) for name in names]}], scope=ALL, note=note)
    run.site.await_topic(names[-1])
    topics = {"topics": [{"name": name} for name in names]}
    run.each("CreatePartitions", [topics | {"count": 2, "assignments": None}], scope=ALL, note=note)
    run.each("DeleteTopics", [topics], scope=ALL, note=note)


@SCENARIOS.add("AlterConfigs IncrementalAlterConfigs AlterClientQuotas AlterUserScramCredentials")
def many_settings(run: Round) -> None:
    site, note = run.site, "5% of them"
    for api in ("AlterConfigs", "IncrementalAlterConfigs"):
        retention_ms = 10**9 + next(site.serial)
        run.each(api, [{"resources": [topic_config(name, retention_ms) for name in site.topics[::20]]}],
                 scope=ALL, note=note)
    rate = {"value": 1e12 + next(site.serial)}
    quotas = [quota("user", name) | rate for name in numbered("user", site.size.quotas)[::20]]
    run.each("AlterClientQuotas", [{"entries": quotas}], scope=ALL, note=note)
    users = [scram_user(name) for name in numbered("user", site.size.users)[::20]]
    run.each("AlterUserScramCredentials", [{"deletions": [], "upsertions": users}], scope=ALL, note=note)


@SCENARIOS.add("CreateAcls DeleteAcls")
def many_acls(run: Round) -> None:
    note, names = "2% of the ACLs", run.site.names(max(1, run.site.size.acls // 50))
    acls = [acl(TOPIC_ACL, name, name) for name in names]
    run.each("CreateAcls", [{"creations": acls}], scope=ALL, note=note)
    deleted, = run.each("DeleteAcls", [{"filters": acls}], scope=ALL, note=note)
    require(len(find(deleted, "principal")) == len(acls), "DeleteAcls did not match all of its ACLs")
