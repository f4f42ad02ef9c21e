from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class SampleKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    SAMPLE_KIND_UNSPECIFIED: _ClassVar[SampleKind]
    SAMPLE_KIND_EMITTED: _ClassVar[SampleKind]
    SAMPLE_KIND_LATE: _ClassVar[SampleKind]
    SAMPLE_KIND_FAILED: _ClassVar[SampleKind]
SAMPLE_KIND_UNSPECIFIED: SampleKind
SAMPLE_KIND_EMITTED: SampleKind
SAMPLE_KIND_LATE: SampleKind
SAMPLE_KIND_FAILED: SampleKind

class Process(_message.Message):
    __slots__ = ("process_id", "host", "pid", "release", "client")
    PROCESS_ID_FIELD_NUMBER: _ClassVar[int]
    HOST_FIELD_NUMBER: _ClassVar[int]
    PID_FIELD_NUMBER: _ClassVar[int]
    RELEASE_FIELD_NUMBER: _ClassVar[int]
    CLIENT_FIELD_NUMBER: _ClassVar[int]
    process_id: str
    host: str
    pid: int
    release: str
    client: str
    def __init__(self, process_id: _Optional[str] = ..., host: _Optional[str] = ..., pid: _Optional[int] = ..., release: _Optional[str] = ..., client: _Optional[str] = ...) -> None: ...

class FunctionTime(_message.Message):
    __slots__ = ("operator_uid", "function", "ms_per_second")
    OPERATOR_UID_FIELD_NUMBER: _ClassVar[int]
    FUNCTION_FIELD_NUMBER: _ClassVar[int]
    MS_PER_SECOND_FIELD_NUMBER: _ClassVar[int]
    operator_uid: str
    function: str
    ms_per_second: int
    def __init__(self, operator_uid: _Optional[str] = ..., function: _Optional[str] = ..., ms_per_second: _Optional[int] = ...) -> None: ...

class Metric(_message.Message):
    __slots__ = ("operator_uid", "function", "group", "name", "counter", "gauge", "histogram")
    OPERATOR_UID_FIELD_NUMBER: _ClassVar[int]
    FUNCTION_FIELD_NUMBER: _ClassVar[int]
    GROUP_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    COUNTER_FIELD_NUMBER: _ClassVar[int]
    GAUGE_FIELD_NUMBER: _ClassVar[int]
    HISTOGRAM_FIELD_NUMBER: _ClassVar[int]
    operator_uid: str
    function: str
    group: str
    name: str
    counter: int
    gauge: float
    histogram: Histogram
    def __init__(self, operator_uid: _Optional[str] = ..., function: _Optional[str] = ..., group: _Optional[str] = ..., name: _Optional[str] = ..., counter: _Optional[int] = ..., gauge: _Optional[float] = ..., histogram: _Optional[_Union[Histogram, _Mapping]] = ...) -> None: ...

class Histogram(_message.Message):
    __slots__ = ("bounds", "counts", "sum", "min", "max")
    BOUNDS_FIELD_NUMBER: _ClassVar[int]
    COUNTS_FIELD_NUMBER: _ClassVar[int]
    SUM_FIELD_NUMBER: _ClassVar[int]
    MIN_FIELD_NUMBER: _ClassVar[int]
    MAX_FIELD_NUMBER: _ClassVar[int]
    bounds: _containers.RepeatedScalarFieldContainer[float]
    counts: _containers.RepeatedScalarFieldContainer[int]
    sum: float
    min: float
    max: float
    def __init__(self, bounds: _Optional[_Iterable[float]] = ..., counts: _Optional[_Iterable[int]] = ..., sum: _Optional[float] = ..., min: _Optional[float] = ..., max: _Optional[float] = ...) -> None: ...

class RecordSample(_message.Message):
    __slots__ = ("kind", "operator", "key", "value", "timestamp_ms", "detail", "time_ms", "subtask_index")
    KIND_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    TIMESTAMP_MS_FIELD_NUMBER: _ClassVar[int]
    DETAIL_FIELD_NUMBER: _ClassVar[int]
    TIME_MS_FIELD_NUMBER: _ClassVar[int]
    SUBTASK_INDEX_FIELD_NUMBER: _ClassVar[int]
    kind: SampleKind
    operator: str
    key: str
    value: str
    timestamp_ms: int
    detail: str
    time_ms: int
    subtask_index: int
    def __init__(self, kind: _Optional[_Union[SampleKind, str]] = ..., operator: _Optional[str] = ..., key: _Optional[str] = ..., value: _Optional[str] = ..., timestamp_ms: _Optional[int] = ..., detail: _Optional[str] = ..., time_ms: _Optional[int] = ..., subtask_index: _Optional[int] = ...) -> None: ...

class LogLine(_message.Message):
    __slots__ = ("time_ms", "level", "text", "process")
    TIME_MS_FIELD_NUMBER: _ClassVar[int]
    LEVEL_FIELD_NUMBER: _ClassVar[int]
    TEXT_FIELD_NUMBER: _ClassVar[int]
    PROCESS_FIELD_NUMBER: _ClassVar[int]
    time_ms: int
    level: str
    text: str
    process: Process
    def __init__(self, time_ms: _Optional[int] = ..., level: _Optional[str] = ..., text: _Optional[str] = ..., process: _Optional[_Union[Process, _Mapping]] = ...) -> None: ...

class ListMetricsRequest(_message.Message):
    __slots__ = ("job",)
    JOB_FIELD_NUMBER: _ClassVar[int]
    job: str
    def __init__(self, job: _Optional[str] = ...) -> None: ...

class ListMetricsResponse(_message.Message):
    __slots__ = ("metrics", "truncated", "silent_nodes")
    METRICS_FIELD_NUMBER: _ClassVar[int]
    TRUNCATED_FIELD_NUMBER: _ClassVar[int]
    SILENT_NODES_FIELD_NUMBER: _ClassVar[int]
    metrics: _containers.RepeatedCompositeFieldContainer[JobMetric]
    truncated: bool
    silent_nodes: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, metrics: _Optional[_Iterable[_Union[JobMetric, _Mapping]]] = ..., truncated: _Optional[bool] = ..., silent_nodes: _Optional[_Iterable[str]] = ...) -> None: ...

class JobMetric(_message.Message):
    __slots__ = ("total", "subtasks", "min", "max", "count", "p50", "p95", "p99")
    TOTAL_FIELD_NUMBER: _ClassVar[int]
    SUBTASKS_FIELD_NUMBER: _ClassVar[int]
    MIN_FIELD_NUMBER: _ClassVar[int]
    MAX_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    P50_FIELD_NUMBER: _ClassVar[int]
    P95_FIELD_NUMBER: _ClassVar[int]
    P99_FIELD_NUMBER: _ClassVar[int]
    total: Metric
    subtasks: int
    min: float
    max: float
    count: int
    p50: float
    p95: float
    p99: float
    def __init__(self, total: _Optional[_Union[Metric, _Mapping]] = ..., subtasks: _Optional[int] = ..., min: _Optional[float] = ..., max: _Optional[float] = ..., count: _Optional[int] = ..., p50: _Optional[float] = ..., p95: _Optional[float] = ..., p99: _Optional[float] = ...) -> None: ...

class PeekRequest(_message.Message):
    __slots__ = ("job", "operator", "limit", "wait_ms")
    JOB_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    WAIT_MS_FIELD_NUMBER: _ClassVar[int]
    job: str
    operator: str
    limit: int
    wait_ms: int
    def __init__(self, job: _Optional[str] = ..., operator: _Optional[str] = ..., limit: _Optional[int] = ..., wait_ms: _Optional[int] = ...) -> None: ...

class PeekResponse(_message.Message):
    __slots__ = ("emitted", "late", "failed", "notes")
    EMITTED_FIELD_NUMBER: _ClassVar[int]
    LATE_FIELD_NUMBER: _ClassVar[int]
    FAILED_FIELD_NUMBER: _ClassVar[int]
    NOTES_FIELD_NUMBER: _ClassVar[int]
    emitted: _containers.RepeatedCompositeFieldContainer[RecordSample]
    late: _containers.RepeatedCompositeFieldContainer[RecordSample]
    failed: _containers.RepeatedCompositeFieldContainer[RecordSample]
    notes: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, emitted: _Optional[_Iterable[_Union[RecordSample, _Mapping]]] = ..., late: _Optional[_Iterable[_Union[RecordSample, _Mapping]]] = ..., failed: _Optional[_Iterable[_Union[RecordSample, _Mapping]]] = ..., notes: _Optional[_Iterable[str]] = ...) -> None: ...

class ReadLogsRequest(_message.Message):
    __slots__ = ("job", "limit")
    JOB_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    job: str
    limit: int
    def __init__(self, job: _Optional[str] = ..., limit: _Optional[int] = ...) -> None: ...

class ReadLogsResponse(_message.Message):
    __slots__ = ("lines", "silent_nodes")
    LINES_FIELD_NUMBER: _ClassVar[int]
    SILENT_NODES_FIELD_NUMBER: _ClassVar[int]
    lines: _containers.RepeatedCompositeFieldContainer[LogLine]
    silent_nodes: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, lines: _Optional[_Iterable[_Union[LogLine, _Mapping]]] = ..., silent_nodes: _Optional[_Iterable[str]] = ...) -> None: ...
