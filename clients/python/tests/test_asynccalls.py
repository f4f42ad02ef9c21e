"""Timeouts, retries and the cache of asynchronous calls. oncluster/own.py tests their capacity and order."""

import asyncio

import pytest

import holdfast as hf
from holdfast import asynccalls
from holdfast.testing import StreamTest


def outcome(function, *values, **options):
    test = StreamTest(lambda stream: stream.map_async(function, **options), configure=lambda env: env.on_record_error(hf.dead_letter("letters")))
    test.send(*values)
    return test.output(), [repr(letter.error) for letter in test.dead_letters()]


def test_retries_are_for_some_errors_and_get_the_original_value():
    errors = {"heals": [OSError()] * 2, "lasts": [OSError()] * 3, "other": [KeyError()]}

    async def call(names):
        name = names.pop()
        if errors[name]:
            raise errors[name].pop()
        return name

    assert outcome(call, ["heals"], ["lasts"], ["other"], retries=2, backoff=0, retry_on=OSError) == (["heals"], ["OSError()", "KeyError()"])


def test_timeout_is_a_failed_record_and_ends_the_cached_request():
    calls = []

    @hf.cached(ttl=60_000)
    async def hangs(key):
        calls.append(key)
        await asyncio.Event().wait()

    results, errors = outcome(hangs, "a", "a", timeout=20)
    assert not results and calls == ["a", "a"] and ["timeout of 20 ms" in error for error in errors] == [True, True]


def test_blocking_function_is_named():
    assert "asyncio.to_thread" in outcome(str, 1)[1][0]


def test_state_is_refused():
    with pytest.raises(hf.JobProgramError, match="cannot have state"):
        StreamTest(lambda words: words.key_by(str).map_async(hf.stateful(n=hf.ValueStateDescriptor("n", int))(lambda word, n: word)))


def test_cache_shares_expires_and_evicts(monkeypatch):
    now, calls = 0, []
    monkeypatch.setattr(asynccalls, "monotonic", lambda: now)

    @hf.cached(ttl=1000, size=2)
    async def find(key):
        calls.append(key)
        await asyncio.sleep(0)
        return [1 / key]

    async def requested(*keys):
        calls.clear()
        for key, result in zip(keys, await asyncio.gather(*map(find, keys), return_exceptions=True)):
            assert result.pop() == 1 / key if key else isinstance(result, ZeroDivisionError)
        return calls

    for keys, expected in ((1, 1, 2, 0, 0), [1, 2, 0]), ((1, 0), [0]), ((3,), [3]), ((1, 2), [2]):
        assert asyncio.run(requested(*keys)) == expected
    now = 1
    assert asyncio.run(requested(1, 2)) == [1, 2]
