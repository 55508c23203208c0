"""Each checker of the long tests accepts correct results, and rejects each kind of wrong result."""

import types

import pytest

import expiry_workloads
import numbered_load
import resource_use
import workloads
from readers import Seen

COUNT = 300
LOAD = types.SimpleNamespace(
    partition=0, count=COUNT, left=0, without_offset=set(), record=lambda number: (None, b"0 %d " % number),
    acknowledged={number: b"0 %d " % number for number in range(COUNT)})
MISTAKES = {
    "lost": lambda found: found[:100] + found[101:],
    "end lost": lambda found: found[:-1],
    "repeated": lambda found: found[:101] + found[100:],
    "reordered": lambda found: [*found[:100], found[101], found[100], *found[102:]],
}


def stored(records):
    return [Seen(0, offset, 0, key, value, ()) for offset, (key, value) in enumerate(records)]


RECORDS = [LOAD.record(number) for number in range(COUNT)]
LINES = [(0, number, number) for number in range(COUNT)]
CHANGES = [change for transaction in range(10) for change in workloads.changes(transaction)]
# Each checker, with a correct result and the mistakes that its guarantee allows.
CHECKERS = {
    "stored or linked": (lambda found: numbered_load.compare(stored(found), [LOAD]), RECORDS, []),
    "followed": (lambda found: numbered_load.compare(
        stored(RECORDS), [LOAD], [[(0, offset, line[2]) for offset, line in enumerate(found)]]), LINES, []),
    "followed until expired": (lambda found: expiry_workloads.check_followed(found, [LOAD]), LINES, []),
    "transactions": (lambda found: workloads.check_copy(stored(found), [LOAD]), RECORDS, []),
    "capture": (lambda found: workloads.check_changes(found, 10), CHANGES, ["repeated"]),
}


def accepts(checker, *arguments):
    try:
        checker(*arguments)
    except AssertionError:
        return False
    return True


@pytest.mark.parametrize("name", CHECKERS)
def test_sequences(name):
    checker, correct, allowed = CHECKERS[name]
    checker(correct)
    assert [mistake for mistake, spoil in MISTAKES.items() if accepts(checker, spoil(correct))] == allowed


def test_old_records():
    def message(offset, number, error=None):
        return types.SimpleNamespace(error=lambda: error, offset=lambda: offset, value=lambda: LOAD.record(number)[1])

    workloads.check_old_record(LOAD, 7, message(7, 7))
    for wrong in None, message(8, 8), message(7, 8), message(7, 7, "out of range"):
        assert not accepts(workloads.check_old_record, LOAD, 7, wrong)


def test_expiry():
    sent = [10.0, 20.0, 30.0]
    now = 20 + expiry_workloads.Expiry.SECONDS
    accepted = [start for start in range(-1, 4) if accepts(expiry_workloads.check_expiry, start, sent, now)]
    assert accepted == [-1, 0, 1, 2]


def test_compaction():
    log = stored(map(workloads.keyed, range(COUNT)))
    last = sorted({one.key: one for one in log}.values(), key=lambda one: one.offset)
    live = [one for one in last if one.value]
    for correct in log, last, live:
        workloads.check_compacted(correct, COUNT)
    deleted = {one.key for one in last if not one.value}
    revived = next(one for one in log if one.key in deleted and one.value)
    for wrong in live[1:], log[:-1], [revived, *live], [one._replace(offset=one.offset + 1) for one in live]:
        assert not accepts(workloads.check_compacted, wrong, COUNT)


def test_table():
    log = [(offset, *workloads.keyed(offset)) for offset in range(COUNT)]
    last = {row[1]: row for row in log}
    live = [row for row in last.values() if row[2]]
    workloads.check_table(live, COUNT)
    revived = next(row for row in log if row[2] and not last[row[1]][2])
    stale = next(row for row in log if row[1] == live[1][1] and row[2])
    for wrong in live[1:], [live[0], *live], [revived, *live], [live[0], stale, *live[2:]]:
        assert not accepts(workloads.check_table, wrong, COUNT)


def test_queue(tmp_path):
    def check(lines, dead):
        (tmp_path / "log").write_text("".join(lines))
        workloads.check_queue(tmp_path / "log", dead, 30)

    lines = ["0 1 3\n", *(f"{number} 1 1\n" for number in range(1, 30))]
    check(lines, {0})
    assert not accepts(check, lines[:-1], {0}), "a record is lost"
    assert not accepts(check, lines, set()), "a dead letter is lost"
    assert not accepts(check, lines[:-1], {0, 29}), "a good record is a dead letter"
    assert not accepts(check, [lines[-1], *lines[:-1]], {0}), "a record overtakes one with its key"


RESOURCES = [*resource_use.ALLOWANCES, "cached blocks"]


@pytest.mark.parametrize("name", RESOURCES)
def test_resources(name):
    def samples(amount):
        return [dict.fromkeys(RESOURCES, 50) | {name: 50 + amount(step)} for step in range(150)]

    resource_use.check(samples(lambda step: 4 * min(step, 40) + step % 20))
    assert not accepts(resource_use.check, samples(lambda step: 2 * step))
