"""Migrates state values that were written with an older version of their type (docs/internals/protocol.md, 5.12)."""

from __future__ import annotations

import inspect
import struct
from collections.abc import Callable, Mapping
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast.errors import JobProgramError, StateError

from .codec import SCALARS, Codec, codec_of, same
from .stateschema import schema_of
from .typewalk import look_up

_VERSION = struct.Struct("<I")

Migrate = Callable[[Any], Any] | Mapping[int, Callable[[Any], Any]] | None
"""A function that converts an older value to the current type, or a dict of such functions by version. The annotation of the
function's parameter is the state's old type. Without an annotation, the old type is the current type for int, float, str, bytes
and bool, and otherwise a plain JSON type such as dict."""


class Migrations:
    """The type of a state, and the conversions from older versions of the type."""

    def __init__(
        self, state: str, type_: Any, version: int = 0, migrate: Migrate = None, renamed: Mapping[str, str] | None = None
    ) -> None:
        self._state, self._version, self._today = state, version, codec_of(type_, state, renamed)
        self._type, self._renamed = type_, renamed or {}
        if callable(migrate):
            migrate = dict.fromkeys(range(version), migrate)
        if migrate is not None and not (migrate and all(0 <= older < version for older in migrate)):
            raise JobProgramError(f"{state}: migrate= converts only versions below type_version=, which is {version}")
        self._older = {older: (self._codec(convert, type_), convert) for older, convert in (migrate or {}).items()}
        self.codec = self._today
        if self._older:  # each value is prefixed with its version
            self.codec = Codec(self._today.name, same, same, self._hold, self._give)

    def declare(self, spec: job.StateDescriptor | job.OperatorStateDescriptor) -> None:
        spec.type, spec.type_version = self._today.name, self._version
        if self._today.name == "json" and not self._today.untyped:
            spec.schema = schema_of(self._type, self._renamed)
        for version, (codec, _) in sorted(self._older.items()):
            spec.migrates.add(type_version=version, type=codec.name)

    def _codec(self, convert: Callable[[Any], Any], today: Any) -> Codec:
        """Returns the codec for the old values that a function converts."""
        try:
            parameter = next(iter(inspect.signature(convert).parameters.values()), None)
        except (TypeError, ValueError):  # a function without a signature
            parameter = None
        type_ = today if today in SCALARS else None
        if parameter is not None and parameter.annotation is not parameter.empty:
            function = getattr(convert, "func", getattr(convert, "__func__", convert))  # of a partial or a method
            try:
                type_ = look_up(parameter.annotation, function if hasattr(function, "__qualname__") else type(function))
            except Exception as error:
                what = f"migrate= has a parameter {parameter.name!r} whose type cannot be looked up"
                raise JobProgramError(f"{self._state}: {what}: {error}") from None
        return codec_of(type_, f"{self._state}, before its migration,")

    def _hold(self, value: Any) -> bytes:
        return _VERSION.pack(self._version) + self._today.encode(self._today.hold(value))

    def _give(self, held: bytes) -> Any:
        (version,), data = _VERSION.unpack_from(held), held[_VERSION.size :]
        if version == self._version:
            return self._today.give(self._today.decode(data))
        if version not in self._older:
            raise StateError(f"{self._state} has a value of version {version} of its type, but no migration from that version")
        codec, convert = self._older[version]
        old = codec.give(codec.decode(data))
        try:
            value = convert(old)
        except Exception as error:
            raise StateError(f"{self._state}: its migration from version {version} failed: {error!r}") from error
        return self._today.give(self._today.hold(value))
