"""The formats of files and topics. A format is only a set of properties: the nodes validate the properties, and do the decoding
and encoding.
"""

from __future__ import annotations

from collections.abc import Mapping
from datetime import timedelta
from typing import Any

from holdfast.engine.rowcodec.columns import declaration
from holdfast.errors import JobProgramError
from holdfast.timewindows import Duration, milliseconds

Properties = Mapping[str, Any] | None


def properties_of(options: Mapping[str, Any], more: Properties = None) -> dict[str, str]:
    """Converts options to strings, and omits the options that are None."""
    return {name: _text(name, value) for name, value in {**options, **(more or {})}.items() if value is not None}


def _text(name: str, value: Any) -> str:
    if isinstance(value, timedelta):
        return f"{milliseconds(name, value, 0)} ms"
    if isinstance(value, (list, tuple)):
        return ",".join(value)
    return str(value).lower() if isinstance(value, bool) else str(value)


def duration(name: str, value: Duration | str | None) -> str | None:
    """Converts a timedelta, a number of ms, or a string such as "10 s" into a property value."""
    return value if value is None or isinstance(value, str) else f"{milliseconds(name, value, 0)} ms"


class Format:
    """The base of all formats. `properties` sets any property of docs/reference/connector-properties.md."""

    def __init__(self, name: str, options: Mapping[str, Any], properties: Properties = None) -> None:
        self.properties = properties_of({"format": name, **options}, properties)


def format_properties(given: Any) -> dict[str, str]:
    if not isinstance(given, Format):
        raise JobProgramError(f"expected a format, such as Csv() or Json(), but got {given!r}")
    return given.properties


def _columns(columns: str | type | None) -> str | None:
    if columns is None or isinstance(columns, str):
        return columns
    if declared := declaration(columns):
        return declared
    raise JobProgramError(f'columns must be a dataclass, or a text such as "id BIGINT, name STRING", but are {columns!r}')


class Csv(Format):
    """CSV files with a header.

    `columns` is a class, or a string in the notation of Flink SQL: "id BIGINT NOT NULL, amount DECIMAL(12,2)". Without `columns`,
    a source converts the CSV text according to the fields of the stream's class. `time_zone` is the zone of times without an
    offset, and `date_order` (DMY, MDY or YMD) says how to read 01/02/2026. With `escape_formulas`, a sink escapes text that a
    spreadsheet would otherwise run as a formula."""

    def __init__(
        self, columns: str | type | None = None, *, delimiter: str | None = None, header: bool | None = None,
        encoding: str | None = None, time_zone: str | None = None, date_order: str | None = None,
        decimal_separator: str | None = None, escape_formulas: bool | None = None, compression: str | None = None,
        properties: Properties = None,
    ) -> None:
        options = {
            "columns": _columns(columns), "csv.field-delimiter": "\\t" if delimiter == "\t" else delimiter, "csv.header": header,
            "encoding": encoding, "time-zone": time_zone, "date-order": date_order, "decimal-separator": decimal_separator,
            "csv.escape-formulas": escape_formulas, "compression": compression,
        }
        super().__init__("csv", options, properties)


class Json(Format):
    """A JSON object on each line of a file, or in each record of a topic. The options are those of Csv."""

    def __init__(
        self, columns: str | type | None = None, *, time_zone: str | None = None, compression: str | None = None,
        properties: Properties = None,
    ) -> None:
        super().__init__("json", {"columns": _columns(columns), "time-zone": time_zone, "compression": compression}, properties)


class Parquet(Format):
    """Parquet files. A sink needs `columns`, as in Csv, and a precision for each DECIMAL."""

    def __init__(
        self, columns: str | type | None = None, *, time_zone: str | None = None, compression: str | None = None,
        properties: Properties = None,
    ) -> None:
        options = {"columns": _columns(columns), "time-zone": time_zone, "parquet.compression": compression}
        super().__init__("parquet", options, properties)


class Avro(Format):
    """Avro's container files, which only sources read. The options are those of Csv. For Kafka, use Registry."""

    def __init__(self, columns: str | type | None = None, *, time_zone: str | None = None, properties: Properties = None) -> None:
        super().__init__("avro", {"columns": _columns(columns), "time-zone": time_zone}, properties)


class Text(Format):
    """Files in which each line is a str."""

    def __init__(self, *, encoding: str | None = None, compression: str | None = None, properties: Properties = None) -> None:
        super().__init__("text", {"encoding": encoding, "compression": compression}, properties)


class Registry(Format):
    """Kafka records whose Avro, Protobuf or JSON schema is in a Schema Registry.

    `password` and `token` refer to secrets stored on the nodes: ${env:HOLDFAST_SECRET_NAME} or ${file:NAME}. A source reads Avro
    records with `schema` as the reader's schema. A sink writes with `schema`, or else with the newest schema of the registry
    subject."""

    def __init__(
        self, url: str, *, user: str | None = None, password: str | None = None, token: str | None = None,
        subject: str | None = None, schema: str | None = None, auto_register: bool | None = None, properties: Properties = None,
    ) -> None:
        options = {
            "url": url, "user": user, "password": password, "token": token, "subject": subject, "schema": schema,
            "auto-register": auto_register,
        }
        super().__init__("registry", {f"registry.{name}": value for name, value in options.items()}, properties)


class Debezium(Format):
    """Debezium's change events, as JSON or with a Registry. Each value of the stream is a Change."""

    def __init__(self, encoding: Json | Registry | None = None, *, properties: Properties = None) -> None:
        options = dict(format_properties(encoding or Json()))
        super().__init__(f"debezium-{options.pop('format')}", options, properties)
