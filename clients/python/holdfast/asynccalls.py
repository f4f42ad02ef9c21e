"""Asynchronous calls with a capacity, a timeout, retries and a cache (docs/guides/own-connectors.md)."""

from __future__ import annotations

import asyncio
import dataclasses
import functools
import inspect
import threading
from collections import OrderedDict
from collections.abc import Awaitable, Callable, Hashable
from time import monotonic
from typing import Any, TypeVar

from .engine.statecodec.copies import copied
from .errors import JobProgramError
from .functions import MapFunction, RuntimeContext, default_name, instance, method
from .policies import Errors, error_classes
from .timewindows import Duration, milliseconds

F = TypeVar("F", bound=Callable[..., Awaitable[Any]])


def _count(what: str, number: int, least: int) -> int:
    if type(number) is not int or number < least:
        raise JobProgramError(f"{what} must be a whole number of at least {least}, but is {number!r}")
    return number


class AsyncMap(MapFunction):
    """The function of `map_async`."""

    def __init__(self, function: Any, capacity: int, timeout: Duration, retries: int, backoff: Duration, on: Errors) -> None:
        method("Map", function)
        self._function, self.__name__ = function, default_name(function) or "async"
        self.capacity, self._retries = _count("the capacity", capacity, 1), _count("retries", retries, 0)
        self._timeout, self._backoff = milliseconds("the timeout", timeout), milliseconds("the backoff", backoff, 0)
        self._on = error_classes("map_async: retry_on=", on)

    def open(self, runtime_context: RuntimeContext) -> None:
        self._function = instance(self._function)
        if hasattr(self._function, "open"):
            self._function.open(runtime_context)
        self._call = method("Map", self._function)

    def close(self) -> None:
        if hasattr(self._function, "close"):
            self._function.close()

    async def map(self, value: Any) -> Any:
        failures: list[BaseException] = []
        call = asyncio.ensure_future(self._with_retries(value, failures))
        try:
            return await asyncio.wait_for(call, self._timeout / 1000)
        except asyncio.TimeoutError:
            if not call.cancelled():  # the function's own timeout
                raise
        last = f"; its last try failed with {failures[-1]!r}" if failures else ""
        raise TimeoutError(f"the call took longer than its timeout of {self._timeout} ms{last}")

    async def _with_retries(self, value: Any, failures: list[BaseException]) -> Any:
        for tries in range(self._retries):
            try:
                return await self._begin(copied(value))
            except Exception as error:
                if not isinstance(error, self._on):
                    raise
                failures.append(error)
            await asyncio.sleep(self._backoff * 2**tries / 1000)
        return await self._begin(value)

    def _begin(self, value: Any) -> Awaitable[Any]:
        if not inspect.isawaitable(result := self._call(value)):
            raise TypeError("map_async needs a coroutine function; for a blocking one, use lambda v: asyncio.to_thread(f, v)")
        return result


@dataclasses.dataclass
class _Request:
    task: asyncio.Future[Any]
    waiters: int = 0


class _Cache:
    """A cache of results that the subtasks of a process share. They do not share pending requests, because a subtask's event loop
    pauses between batches.
    """

    def __init__(self, size: int, seconds: float) -> None:
        self._size, self._seconds, self._lock = size, seconds, threading.Lock()
        self._results: OrderedDict[Hashable, tuple[float, Any]] = OrderedDict()  # with the time of expiry
        self._requests: dict[Hashable, _Request] = {}  # by event loop and key

    async def get(self, key: Hashable, call: Callable[[], Awaitable[Any]]) -> Any:
        with self._lock:
            if key in self._results and self._results[key][0] > monotonic():
                self._results.move_to_end(key)
                return self._results[key][1]
        name = asyncio.get_running_loop(), key
        request = self._requests.get(name)
        if request is None or request.task.done():
            request = self._requests[name] = _Request(asyncio.ensure_future(self._load(key, call)))
        request.waiters += 1
        try:
            return await asyncio.shield(request.task)
        finally:
            request.waiters -= 1
            if not request.waiters and self._requests.get(name) is request:
                self._requests.pop(name).task.cancel()

    async def _load(self, key: Hashable, call: Callable[[], Awaitable[Any]]) -> Any:
        result = await call()
        with self._lock:
            self._results[key] = monotonic() + self._seconds, result
            self._results.move_to_end(key)
            if len(self._results) > self._size:
                self._results.popitem(last=False)
        return result


def cached(*, ttl: Duration, size: int = 10_000) -> Callable[[F], F]:
    """Makes a coroutine function keep its results for the `size` most recently used arguments, each for `ttl`:

        @cached(ttl=timedelta(minutes=5))
        async def find(customer): ...

    Within a subtask, concurrent calls with equal arguments share one request, and each call gets a copy of the result. Errors are
    not kept. The cache belongs to the process, and is not state."""
    limits = _count("the size of a cache", size, 1), milliseconds("the ttl of a cache", ttl) / 1000

    def decorate(function: F) -> Any:
        cache = _Cache(*limits)

        @functools.wraps(function)
        async def call(*args: Any, **named: Any) -> Any:
            return copied(await cache.get((args, frozenset(named.items())), lambda: function(*args, **named)))

        return call

    return decorate


class Waiter:
    """Lets one thread call user functions that may be coroutine functions. All calls use the same event loop."""

    def __init__(self) -> None:
        self._loop: asyncio.AbstractEventLoop | None = None

    def result(self, returned: Any) -> Any:
        if not inspect.isawaitable(returned):
            return returned
        self._loop = self._loop or asyncio.new_event_loop()
        return self._loop.run_until_complete(returned)

    def close(self) -> None:
        if self._loop is not None:
            self._loop.close()
