"""Timers of an operator against a plain set of them, with changes on their way to the node."""

import random

import pytest

from holdfast.engine.chain import timerqueue
from holdfast.engine.chain.timerkeys import TimerKey, timer_keys
from holdfast.engine.chain.timerqueue import Due, Group, Timers
from holdfast.engine.slot.slot import LIMITS
from holdfast.engine.state.workingcopy import DELETE, PROBED_KEYS, WorkingCopy, split
from holdfast.timers import TimeDomain


class Node:
    """Has what has left so far, and tells of it later."""

    def __init__(self, copy, random_, page):
        self.copy, self.random, self.page, self.stored, self.frames = copy, random_, page, set(), []

    def flush(self):
        for changes in self.copy.take():
            changes.pack(LIMITS)
            section, _ = changes.take(1 << 30, True)
            self.frames.append((changes, section))
        while self.frames and self.random.random() < 0.5:
            self.apply()

    def apply(self):
        changes, section = self.frames.pop(0)
        for op, key in zip(section.ops, split(section.key_lengths, section.keys)):
            (self.stored.discard if op == DELETE else self.stored.add)(key)
        changes.table.acknowledged = changes.generation

    def ask(self, table, until, after):
        answer_first = self.random.random() < 0.5  # and then it tells that it has the changes
        before = set(self.stored)
        if self.frames and self.random.random() < 0.5:
            self.apply()
        left = sorted(key for key in (before if answer_first else self.stored) if key > after)
        found = [key for key in left if TimerKey.decode(key).timestamp <= until][: self.page]
        rest = left[len(found) :]
        return Due(found, [], TimerKey.decode(rest[0]).timestamp if rest else None)


@pytest.mark.parametrize("seed", range(200))
def test_every_timer_fires_once_and_in_order(seed, monkeypatch):
    monkeypatch.setattr(timerqueue, "TRIM_FROM", 3)
    r = random.Random(seed)
    copy = WorkingCopy(1 << 20, False)
    timers, node = Timers(TimeDomain.EVENT_TIME, "$event-time", 1, copy), Node(copy, r, r.choice((1, 3, 100)))
    plain, now = set(), 0

    def change():
        time, key = now + r.randrange(-3, 12), r.choice((b"a", b"b", b"cc"))
        item = TimerKey(time, key, "", "").encode()
        if seed % 2 and r.random() < 0.7:
            timers.set_all(Group(time, [key], lambda at, keys: timer_keys(at, keys, "")))
            plain.add(item)
        elif r.random() < 0.7:
            timers.set(item, time)
            plain.add(item)
        else:
            timers.delete(item)
            plain.discard(item)

    for _ in range(150):
        what = r.random()
        if what < 0.5:
            change()
        elif what < 0.7:
            node.flush()
        else:
            now += r.randrange(0, 6)
            for item in timers.due(now, node.ask, lambda _: None):
                if item in timers.groups:
                    timers.dissolve(item)
                    continue
                assert item == min(plain), f"seed {seed}"
                if seed % 2:
                    fired = [item, *timers.take_others(TimerKey.decode(item).timestamp)]
                    assert fired == sorted(plain)[: len(fired)], f"seed {seed}"
                    timers.delete_all(fired)
                    plain.difference_update(fired)
                else:
                    timers.delete(item)
                    plain.discard(item)
                if r.random() < 0.3:
                    change()
                if r.random() < 0.3:
                    node.flush()
            assert not any(TimerKey.decode(item).timestamp <= now for item in plain), f"seed {seed}"
    node.flush()
    while node.frames:
        node.apply()
    assert node.stored == plain


@pytest.mark.parametrize("seed", range(10))
def test_timers_that_were_kept_here_fire_after_their_eviction(seed):
    copy = WorkingCopy(1, False)
    copy.from_empty, copy._asked = True, PROBED_KEYS
    timers, node = Timers(TimeDomain.EVENT_TIME, "$event-time", 1, copy), Node(copy, random.Random(seed), 3)
    items = [TimerKey(time, b"a", "", "").encode() for time in range(20)]

    def fire(until, ask):
        for item in timers.due(until, ask, lambda _: None):
            if item in timers.groups:
                timers.dissolve(item)
            else:
                timers.delete(item)
                yield item

    for time in range(20):
        if time % 2:
            timers.set_all(Group(time, [b"a"], lambda at, keys: timer_keys(at, keys, "")))
        else:
            timers.set(items[time], time)
        if time == 14:
            node.flush()
            while node.frames:
                node.apply()
    assert list(fire(4, lambda *_: pytest.fail("the node was asked for timers that are all here"))) == items[:5]
    copy.evict()
    assert timers.table.entries.keys().isdisjoint(items[5:15])
    assert list(fire(19, node.ask)) == items[5:]
