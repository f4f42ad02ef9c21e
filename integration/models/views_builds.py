# Licensed under the Apache License, Version 2.0; see LICENSE.
"""How the builds of a view reach its table, beside a healthy neighbour (rules Q83 to Q85).

Every transaction changes both views, so the rows of a table are just the position whose answer they are.
"""
from typing import Iterator, NamedTuple, Optional

from search import Violation

WRITES = 2
NEVER = -1


class Build(NamedTuple):
    id: int = 0
    refreshes: int = 0  # the declaration's token, as the leader has read it
    not_before: int = 0
    ready: bool = True  # it has all rows of its tables
    released: int = 0  # the position of its last release


class Release(NamedTuple):
    build: Build  # as it was before this release
    position: int


class Table(NamedTuple):
    rows: int = 0
    position: int = 0
    token: tuple[int, int] = (0, 0)  # a build, and the position of its release
    refreshes: int = 0
    backlog: tuple[Release, ...] = ()
    lost: int = NEVER  # the newest build that is lost


class State(NamedTuple):
    end: int = 0
    read: int = 0
    failing: int = NEVER  # the position at which a row fails in the view
    builds: tuple[Build, ...] = (Build(),)
    planned: Optional[Build] = None  # the leader has made the first of its two reads
    unit: Optional[tuple[int, tuple[Release, ...]]] = None  # awaits its commit: the neighbour's position, and the view's releases
    table: Table = Table()
    neighbour: int = 0
    locked: bool = False
    events: int = 0


Step = tuple[str, bool, State]


class Builds:
    checks = ('view_current', 'neighbour_current')
    stuck = {'view_current': 'the view stays stale without a cause', 'neighbour_current': 'the view delays its neighbour'}

    def __init__(self, config: str, mutation: Optional[str]) -> None:
        self.independent = config != 'script'
        self.events = 2 if config == 'independent' else 3
        self.mutation = mutation

    def initial(self) -> State:
        return State()

    def succ(self, s: State) -> Iterator[Step]:
        if s.table.position > s.table.rows:
            raise Violation('the position of a view has passed its rows')
        if not self.independent and s.table.rows != s.neighbour:
            raise Violation('the views of a script do not change together')
        yield from self.users(s)
        yield from self.leader(s)
        if s.read < s.end:
            yield 'the source reads a transaction', True, s._replace(read=s.read + 1)
        if not s.builds[-1].ready:  # no other build may depend on this step
            yield 'the new build has all rows', False, s._replace(builds=s.builds[:-1] + (s.builds[-1]._replace(ready=True),))
        if s.unit is None:
            yield 'a checkpoint completes', True, self.gate(s)
        elif not s.locked or self.mutation != 'waits_for_lock':
            yield 'the sink commits', True, self.commit(s, False)

    def users(self, s: State) -> Iterator[Step]:
        if s.end < WRITES:
            yield 'a transaction commits', False, s._replace(end=s.end + 1)
        if s.locked:
            yield 'the lock ends', False, s._replace(locked=False)
        if s.events == self.events:
            return
        s = s._replace(events=s.events + 1)
        if s.end < WRITES and s.failing == NEVER:
            yield 'a failing row is written', False, s._replace(end=s.end + 1, failing=s.end + 1)
        if s.planned is None:
            yield 'the query is changed', False, self.plan(s)
        if self.independent and not s.locked:
            yield 'the table is locked', False, s._replace(locked=True)
            if s.failing != s.end:
                yield 'the view is refreshed', False, s._replace(table=s.table._replace(rows=s.end, refreshes=s.table.refreshes + 1))
            if s.unit and s.unit[1]:
                yield 'the table refuses the rows of a commit', False, self.commit(s, True)

    def plan(self, s: State) -> State:
        position = s.end if self.mutation == 'position_first' else 0
        return s._replace(planned=Build(s.builds[-1].id + 1, s.table.refreshes, position, False, NEVER))

    def leader(self, s: State) -> Iterator[Step]:
        if s.planned is None:
            if self.needs_repair(s) and self.mutation != 'no_repair':
                yield 'the leader begins a repair', True, self.plan(s)
            return
        new = s.planned._replace(refreshes=s.table.refreshes) if self.mutation == 'position_first' else s.planned._replace(not_before=s.end)
        kept = tuple(b for b in s.builds if b.released != NEVER and self.mutation != 'ends_early')
        yield f'build {new.id} is grafted', True, s._replace(planned=None, builds=kept + (new,))

    def needs_repair(self, s: State) -> bool:
        return s.table.lost == s.builds[-1].id or s.table.refreshes != s.builds[-1].refreshes

    def gate(self, s: State) -> State:
        def is_open(b: Build) -> bool:
            fails = s.read == s.failing and b.id == 0  # a later query accepts that row
            return b.ready and not fails and (s.read >= b.not_before or self.mutation == 'no_wait')

        builds = s.builds[-1:] if is_open(s.builds[-1]) and self.mutation != 'never_ends' else s.builds
        together = self.mutation == 'common_hold' or not self.independent and self.mutation != 'script_apart'
        holders = s.builds if self.mutation == 'joins_held' else builds
        held = together and any(not is_open(b) for b in holders if b.released != NEVER or self.mutation == 'new_holds_all')
        if held and self.mutation != 'joins_held':
            return s
        releases = tuple(Release(b, s.read) for b in builds if is_open(b) and b.released != s.read)
        builds = tuple(b._replace(released=s.read, not_before=0) if is_open(b) else b for b in builds)
        return s._replace(builds=builds, unit=(s.neighbour if held else s.read, releases))

    def commit(self, s: State, refused: bool) -> State:
        position, releases = s.unit
        t = s.table
        if s.locked:
            t = t._replace(backlog=t.backlog + releases)
        elif releases or self.mutation != 'lazy_backlog':
            for r in releases + t.backlog if self.mutation == 'overtakes' else t.backlog + releases:
                t = self.write(t, r, refused)
            t = t._replace(backlog=())
        if self.mutation == 'common_position':
            t = t._replace(position=position)
        return s._replace(unit=None, table=t, neighbour=position)

    def write(self, t: Table, r: Release, refused: bool) -> Table:
        build = r.build
        first = build.released == NEVER
        fits = build.refreshes == t.refreshes and (first or t.token == (build.id, build.released))
        if not fits and build.refreshes == t.refreshes and t.lost < build.id:
            raise Violation('a build is lost although nobody has touched its table')
        trusted = {'trusts_first': first, 'trusts_backlog': r in t.backlog, 'writes_lost': build.refreshes == t.refreshes}.get(self.mutation)
        if refused or not (fits or trusted):
            return t._replace(lost=max(t.lost, build.id))
        if not first and t.rows != build.released:
            raise Violation('changes are applied to other rows than they were computed for')
        if r.position < t.rows:
            raise Violation('a view goes back')
        return t._replace(rows=r.position, position=r.position, token=(build.id, r.position))

    def view_current(self, s: State) -> bool:
        newest = s.builds[-1]
        if newest.ready:
            return s.table.token == (newest.id, s.end) and not self.needs_repair(s)
        harmed = s.table.lost != NEVER or s.table.refreshes > 0
        return harmed or s.table.position == s.end

    def neighbour_current(self, s: State) -> bool:
        return s.neighbour == s.end

    def judged(self, s: State, check: str) -> bool:
        return self.independent and check == 'neighbour_current' or not s.locked and s.failing != s.end
