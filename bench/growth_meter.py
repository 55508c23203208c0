"""Scenarios, and the round in which one of them measures the CPU time of its requests on one cluster."""

import contextlib
import dataclasses
import time
from collections.abc import Callable, Collection, Iterator, Sequence

from growth_population import QUIET_SECONDS, Population
from installation import BROKER, CONTROLLER, GROUP, OPERATOR
from sessions import Session, Values, check, find, require

# What a request is about, and the factor by which it may cost more on a cluster of ten times the size.
ONE, ALL = "one", "all"
MAX_RATIOS = {ONE: 2, ALL: 15}
BOTH = (BROKER, CONTROLLER)
# A request that changes nothing is repeated until it has used so much CPU time, or has taken so long.
REPEAT_CPU_SECONDS, REPEAT_SECONDS = 0.015, 0.5
# Decoding a larger response takes seconds, so later rounds only compare its size with the one that was checked.
MAX_DECODED_BYTES = 200_000


@dataclasses.dataclass(frozen=True)
class Row:
    """One line of the report."""

    name: str
    # The listener, or `tool` or `HTTP`.
    target: str
    scope: str
    note: str = ""

    def __str__(self) -> str:
        return f"{self.name}{f' ({self.note})' if self.note else ''} on {self.scope}, {self.target}"


class Round:
    """One pass of a scenario over one cluster. A scenario that changes items uses `count` of them."""

    def __init__(self, site: Population, listener: str, count: int, checked_sizes: dict[Row, int]) -> None:
        self.site, self.listener, self.count, self.checked_sizes = site, listener, count, checked_sizes
        self.controller, self.quorum_epoch = site.quorum()
        # CPU seconds for each request.
        self.costs: dict[Row, float] = {}
        # Seconds that the requests of `each` took, for each of its calls.
        self.durations: list[float] = []

    @property
    def target(self) -> Session:
        """The connection to node 1, or to the active controller if the round is for that listener."""
        return self.site.session(1 if self.listener == BROKER else self.controller, OPERATOR, self.listener)

    def coordinators(self, keys: Sequence[str], kind: int = GROUP, user: str = OPERATOR) -> list[Session]:
        return [self.site.session(number, user) for number in self.site.coordinators(keys, kind)]

    @contextlib.contextmanager
    def metered(self, row: Row, results: Collection[object]) -> Iterator[None]:
        """Records the nodes' CPU time for each result that the body adds, with the work that follows the responses."""
        self.site.settle(QUIET_SECONDS / 4)
        before = self.site.net_cpu()
        yield
        self.costs[row] = (self.site.settle() - before) / len(results)

    def each(self, api: str, requests: Sequence[Values], sessions: Sequence[Session] = (), *, scope: str = ONE,
             note: str = "", allowed: Collection[str] = (), clients: Sequence[str] = ()) -> list[Values]:
        """Measures requests that can be sent only once, by default to `target`. Returns the checked responses."""
        sessions = sessions or [self.target] * len(requests)
        frames = [session.encode(api, values, client) for session, values, client
                  in zip(sessions, requests, clients or ["bench"] * len(requests), strict=True)]
        responses: list[bytes] = []
        with self.metered(Row(api, self.listener, scope, note), responses):
            begun = time.monotonic()
            responses += [session.exchange(frame) for session, frame in zip(sessions, frames, strict=True)]
            self.durations.append(time.monotonic() - begun)
        return [check(api, session.decode(api, frame), allowed)
                for session, frame in zip(sessions, responses, strict=True)]

    def repeat(self, api: str, values: Values, session: Session | None = None, *, scope: str = ONE, note: str = "",
               allowed: Collection[str] = (), returns: tuple[str, int] | None = None) -> None:
        """Measures a request that can be repeated. `returns` is a field, and how often the response must have it."""
        session = session or self.target
        row, frame = Row(api, self.listener, scope, note), session.encode(api, values)
        sizes: list[int] = []
        with self.metered(row, sizes):
            deadline, enough = time.monotonic() + REPEAT_SECONDS, self.site.net_cpu() + REPEAT_CPU_SECONDS
            while not sizes or time.monotonic() < deadline and self.site.net_cpu() < enough:
                sizes.append(len(last := session.exchange(frame)))
        if self.checked_sizes.get(row, 0) <= MAX_DECODED_BYTES:
            response = check(api, session.decode(api, last), allowed)
            if returns:
                found = len(find(response, returns[0]))
                require(found >= returns[1], f"{api} returned {found} of {returns[1]} items")
            self.checked_sizes[row] = len(last)
        require(min(sizes) >= 0.9 * self.checked_sizes[row], f"{api} returned an incomplete response")


@dataclasses.dataclass(frozen=True)
class Scenario:
    name: str
    # The APIs or the tools that `play` must measure.
    covers: tuple[str, ...]
    listener: str
    play: Callable[[Round], None]


class Scenarios(list[Scenario]):
    def add(self, covers: str, on: Sequence[str] = (BROKER,)) -> Callable[[Callable[[Round], None]], None]:
        """Returns a decorator that adds a function once for each listener. `covers` is separated by spaces."""
        return lambda play: self.extend(Scenario(play.__name__, tuple(covers.split()), one, play) for one in on)
