"""The answers of a source with a cursor."""

import queue

import pytest

import holdfast as hf
from holdfast._proto import simple_pb2 as simple
from holdfast.connectors.sourcecalls import Calls, Pages


@pytest.mark.parametrize("page, repeats", [
    (hf.Page([1]), True), (hf.Page([1], "same"), True),
    (hf.Page([1], "next"), False), (hf.Page([1], end=True), False), (hf.Page(iter(())), False),
])
def test_a_page_that_would_repeat_suspends_the_job(page: hf.Page, repeats: bool) -> None:
    sent: queue.SimpleQueue[simple.RunRequest] = queue.SimpleQueue()
    calls = Calls({0: lambda: Pages("pages", hf.CursorSource(lambda split, cursor, limit: page))}, sent.put)
    calls.take(simple.Call(kind=simple.CALL_KIND_POLL, poll=simple.Poll(split="all", cursor=b"same", limit=1)))
    first = sent.get(timeout=60).answer
    calls.close()
    assert (first.failure.unreadable, "no new cursor" in first.failure.message) == (repeats, repeats)
