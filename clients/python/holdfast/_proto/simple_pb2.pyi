from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class FunctionKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    FUNCTION_KIND_UNSPECIFIED: _ClassVar[FunctionKind]
    FUNCTION_KIND_MAP: _ClassVar[FunctionKind]
    FUNCTION_KIND_FILTER: _ClassVar[FunctionKind]
    FUNCTION_KIND_ROLLING_AGGREGATE: _ClassVar[FunctionKind]
    FUNCTION_KIND_EVENTS: _ClassVar[FunctionKind]

class Partitioning(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    PARTITIONING_UNSPECIFIED: _ClassVar[Partitioning]
    PARTITIONING_BY_KEY: _ClassVar[Partitioning]
    PARTITIONING_CO_PARTITIONED: _ClassVar[Partitioning]
    PARTITIONING_REBALANCE: _ClassVar[Partitioning]
    PARTITIONING_BROADCAST: _ClassVar[Partitioning]
    PARTITIONING_CUSTOM: _ClassVar[Partitioning]

class StateKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    STATE_KIND_UNSPECIFIED: _ClassVar[StateKind]
    STATE_KIND_VALUE: _ClassVar[StateKind]
    STATE_KIND_LIST: _ClassVar[StateKind]
    STATE_KIND_MAP: _ClassVar[StateKind]
    STATE_KIND_REDUCING: _ClassVar[StateKind]
    STATE_KIND_AGGREGATING: _ClassVar[StateKind]
    STATE_KIND_OPERATOR_LIST: _ClassVar[StateKind]
    STATE_KIND_UNION_LIST: _ClassVar[StateKind]
    STATE_KIND_BROADCAST: _ClassVar[StateKind]

class Aggregate(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    AGGREGATE_UNSPECIFIED: _ClassVar[Aggregate]
    AGGREGATE_COUNT: _ClassVar[Aggregate]
    AGGREGATE_SUM: _ClassVar[Aggregate]
    AGGREGATE_MIN: _ClassVar[Aggregate]
    AGGREGATE_MAX: _ClassVar[Aggregate]
    AGGREGATE_AVERAGE: _ClassVar[Aggregate]

class JoinKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    JOIN_KIND_UNSPECIFIED: _ClassVar[JoinKind]
    JOIN_KIND_WINDOW: _ClassVar[JoinKind]
    JOIN_KIND_INTERVAL: _ClassVar[JoinKind]
    JOIN_KIND_TABLE: _ClassVar[JoinKind]
    JOIN_KIND_TABLE_AS_OF: _ClassVar[JoinKind]

class CallKind(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    CALL_KIND_UNSPECIFIED: _ClassVar[CallKind]
    CALL_KIND_OPEN: _ClassVar[CallKind]
    CALL_KIND_RECORDS: _ClassVar[CallKind]
    CALL_KIND_EVENT_TIMERS: _ClassVar[CallKind]
    CALL_KIND_PROCESSING_TIMERS: _ClassVar[CallKind]
    CALL_KIND_SNAPSHOT: _ClassVar[CallKind]
    CALL_KIND_CLOSE: _ClassVar[CallKind]
    CALL_KIND_SPLITS: _ClassVar[CallKind]
    CALL_KIND_POLL: _ClassVar[CallKind]

class Operation(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    OPERATION_UNSPECIFIED: _ClassVar[Operation]
    OPERATION_SET: _ClassVar[Operation]
    OPERATION_ADD: _ClassVar[Operation]
    OPERATION_PUT: _ClassVar[Operation]

class TimerOperation(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    TIMER_OPERATION_UNSPECIFIED: _ClassVar[TimerOperation]
    TIMER_OPERATION_SET_EVENT: _ClassVar[TimerOperation]
    TIMER_OPERATION_DELETE_EVENT: _ClassVar[TimerOperation]
    TIMER_OPERATION_SET_PROCESSING: _ClassVar[TimerOperation]
    TIMER_OPERATION_DELETE_PROCESSING: _ClassVar[TimerOperation]
FUNCTION_KIND_UNSPECIFIED: FunctionKind
FUNCTION_KIND_MAP: FunctionKind
FUNCTION_KIND_FILTER: FunctionKind
FUNCTION_KIND_ROLLING_AGGREGATE: FunctionKind
FUNCTION_KIND_EVENTS: FunctionKind
PARTITIONING_UNSPECIFIED: Partitioning
PARTITIONING_BY_KEY: Partitioning
PARTITIONING_CO_PARTITIONED: Partitioning
PARTITIONING_REBALANCE: Partitioning
PARTITIONING_BROADCAST: Partitioning
PARTITIONING_CUSTOM: Partitioning
STATE_KIND_UNSPECIFIED: StateKind
STATE_KIND_VALUE: StateKind
STATE_KIND_LIST: StateKind
STATE_KIND_MAP: StateKind
STATE_KIND_REDUCING: StateKind
STATE_KIND_AGGREGATING: StateKind
STATE_KIND_OPERATOR_LIST: StateKind
STATE_KIND_UNION_LIST: StateKind
STATE_KIND_BROADCAST: StateKind
AGGREGATE_UNSPECIFIED: Aggregate
AGGREGATE_COUNT: Aggregate
AGGREGATE_SUM: Aggregate
AGGREGATE_MIN: Aggregate
AGGREGATE_MAX: Aggregate
AGGREGATE_AVERAGE: Aggregate
JOIN_KIND_UNSPECIFIED: JoinKind
JOIN_KIND_WINDOW: JoinKind
JOIN_KIND_INTERVAL: JoinKind
JOIN_KIND_TABLE: JoinKind
JOIN_KIND_TABLE_AS_OF: JoinKind
CALL_KIND_UNSPECIFIED: CallKind
CALL_KIND_OPEN: CallKind
CALL_KIND_RECORDS: CallKind
CALL_KIND_EVENT_TIMERS: CallKind
CALL_KIND_PROCESSING_TIMERS: CallKind
CALL_KIND_SNAPSHOT: CallKind
CALL_KIND_CLOSE: CallKind
CALL_KIND_SPLITS: CallKind
CALL_KIND_POLL: CallKind
OPERATION_UNSPECIFIED: Operation
OPERATION_SET: Operation
OPERATION_ADD: Operation
OPERATION_PUT: Operation
TIMER_OPERATION_UNSPECIFIED: TimerOperation
TIMER_OPERATION_SET_EVENT: TimerOperation
TIMER_OPERATION_DELETE_EVENT: TimerOperation
TIMER_OPERATION_SET_PROCESSING: TimerOperation
TIMER_OPERATION_DELETE_PROCESSING: TimerOperation

class RunRequest(_message.Message):
    __slots__ = ("plan", "answer", "heartbeat", "stop", "report")
    PLAN_FIELD_NUMBER: _ClassVar[int]
    ANSWER_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    STOP_FIELD_NUMBER: _ClassVar[int]
    REPORT_FIELD_NUMBER: _ClassVar[int]
    plan: Plan
    answer: Answer
    heartbeat: Heartbeat
    stop: Stop
    report: Report
    def __init__(self, plan: _Optional[_Union[Plan, _Mapping]] = ..., answer: _Optional[_Union[Answer, _Mapping]] = ..., heartbeat: _Optional[_Union[Heartbeat, _Mapping]] = ..., stop: _Optional[_Union[Stop, _Mapping]] = ..., report: _Optional[_Union[Report, _Mapping]] = ...) -> None: ...

class RunResponse(_message.Message):
    __slots__ = ("call", "heartbeat", "log", "end", "found", "report_wanted")
    CALL_FIELD_NUMBER: _ClassVar[int]
    HEARTBEAT_FIELD_NUMBER: _ClassVar[int]
    LOG_FIELD_NUMBER: _ClassVar[int]
    END_FIELD_NUMBER: _ClassVar[int]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    REPORT_WANTED_FIELD_NUMBER: _ClassVar[int]
    call: Call
    heartbeat: Heartbeat
    log: Log
    end: End
    found: Found
    report_wanted: ReportWanted
    def __init__(self, call: _Optional[_Union[Call, _Mapping]] = ..., heartbeat: _Optional[_Union[Heartbeat, _Mapping]] = ..., log: _Optional[_Union[Log, _Mapping]] = ..., end: _Optional[_Union[End, _Mapping]] = ..., found: _Optional[_Union[Found, _Mapping]] = ..., report_wanted: _Optional[_Union[ReportWanted, _Mapping]] = ...) -> None: ...

class Heartbeat(_message.Message):
    __slots__ = ("timeout_ms", "ready", "ticket", "addresses", "working_for", "node_timeout_ms")
    TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    READY_FIELD_NUMBER: _ClassVar[int]
    TICKET_FIELD_NUMBER: _ClassVar[int]
    ADDRESSES_FIELD_NUMBER: _ClassVar[int]
    WORKING_FOR_FIELD_NUMBER: _ClassVar[int]
    NODE_TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    timeout_ms: int
    ready: bool
    ticket: bytes
    addresses: _containers.RepeatedScalarFieldContainer[str]
    working_for: str
    node_timeout_ms: int
    def __init__(self, timeout_ms: _Optional[int] = ..., ready: _Optional[bool] = ..., ticket: _Optional[bytes] = ..., addresses: _Optional[_Iterable[str]] = ..., working_for: _Optional[str] = ..., node_timeout_ms: _Optional[int] = ...) -> None: ...

class Stop(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class Log(_message.Message):
    __slots__ = ("level", "text", "time_ms")
    LEVEL_FIELD_NUMBER: _ClassVar[int]
    TEXT_FIELD_NUMBER: _ClassVar[int]
    TIME_MS_FIELD_NUMBER: _ClassVar[int]
    level: str
    text: str
    time_ms: int
    def __init__(self, level: _Optional[str] = ..., text: _Optional[str] = ..., time_ms: _Optional[int] = ...) -> None: ...

class ReportWanted(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class Report(_message.Message):
    __slots__ = ("functions", "log_lines")
    FUNCTIONS_FIELD_NUMBER: _ClassVar[int]
    LOG_LINES_FIELD_NUMBER: _ClassVar[int]
    functions: _containers.RepeatedCompositeFieldContainer[FunctionReport]
    log_lines: _containers.RepeatedCompositeFieldContainer[Log]
    def __init__(self, functions: _Optional[_Iterable[_Union[FunctionReport, _Mapping]]] = ..., log_lines: _Optional[_Iterable[_Union[Log, _Mapping]]] = ...) -> None: ...

class FunctionReport(_message.Message):
    __slots__ = ("instance", "name", "busy_ms", "metrics", "metrics_truncated")
    INSTANCE_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    BUSY_MS_FIELD_NUMBER: _ClassVar[int]
    METRICS_FIELD_NUMBER: _ClassVar[int]
    METRICS_TRUNCATED_FIELD_NUMBER: _ClassVar[int]
    instance: int
    name: str
    busy_ms: int
    metrics: _containers.RepeatedCompositeFieldContainer[Metric]
    metrics_truncated: bool
    def __init__(self, instance: _Optional[int] = ..., name: _Optional[str] = ..., busy_ms: _Optional[int] = ..., metrics: _Optional[_Iterable[_Union[Metric, _Mapping]]] = ..., metrics_truncated: _Optional[bool] = ...) -> None: ...

class Metric(_message.Message):
    __slots__ = ("group", "name", "counter", "gauge", "histogram")
    GROUP_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    COUNTER_FIELD_NUMBER: _ClassVar[int]
    GAUGE_FIELD_NUMBER: _ClassVar[int]
    HISTOGRAM_FIELD_NUMBER: _ClassVar[int]
    group: str
    name: str
    counter: int
    gauge: float
    histogram: Buckets
    def __init__(self, group: _Optional[str] = ..., name: _Optional[str] = ..., counter: _Optional[int] = ..., gauge: _Optional[float] = ..., histogram: _Optional[_Union[Buckets, _Mapping]] = ...) -> None: ...

class Buckets(_message.Message):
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

class Sample(_message.Message):
    __slots__ = ("function", "value", "cause")
    FUNCTION_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    CAUSE_FIELD_NUMBER: _ClassVar[int]
    function: str
    value: str
    cause: int
    def __init__(self, function: _Optional[str] = ..., value: _Optional[str] = ..., cause: _Optional[int] = ...) -> None: ...

class End(_message.Message):
    __slots__ = ("exit_status", "message", "reason", "job_status")
    EXIT_STATUS_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    JOB_STATUS_FIELD_NUMBER: _ClassVar[int]
    exit_status: int
    message: str
    reason: str
    job_status: str
    def __init__(self, exit_status: _Optional[int] = ..., message: _Optional[str] = ..., reason: _Optional[str] = ..., job_status: _Optional[str] = ...) -> None: ...

class Plan(_message.Message):
    __slots__ = ("job_name", "steps", "settings", "environment", "config_file", "release", "client", "ticket", "max_parallelism", "dead_letters", "attach", "submitted", "dead_letter_rows", "host", "pid", "reports", "withdrawals", "holds", "takes_defaults", "sorts_keys")
    class SettingsEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    class EnvironmentEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    JOB_NAME_FIELD_NUMBER: _ClassVar[int]
    STEPS_FIELD_NUMBER: _ClassVar[int]
    SETTINGS_FIELD_NUMBER: _ClassVar[int]
    ENVIRONMENT_FIELD_NUMBER: _ClassVar[int]
    CONFIG_FILE_FIELD_NUMBER: _ClassVar[int]
    RELEASE_FIELD_NUMBER: _ClassVar[int]
    CLIENT_FIELD_NUMBER: _ClassVar[int]
    TICKET_FIELD_NUMBER: _ClassVar[int]
    MAX_PARALLELISM_FIELD_NUMBER: _ClassVar[int]
    DEAD_LETTERS_FIELD_NUMBER: _ClassVar[int]
    ATTACH_FIELD_NUMBER: _ClassVar[int]
    SUBMITTED_FIELD_NUMBER: _ClassVar[int]
    DEAD_LETTER_ROWS_FIELD_NUMBER: _ClassVar[int]
    HOST_FIELD_NUMBER: _ClassVar[int]
    PID_FIELD_NUMBER: _ClassVar[int]
    REPORTS_FIELD_NUMBER: _ClassVar[int]
    WITHDRAWALS_FIELD_NUMBER: _ClassVar[int]
    HOLDS_FIELD_NUMBER: _ClassVar[int]
    TAKES_DEFAULTS_FIELD_NUMBER: _ClassVar[int]
    SORTS_KEYS_FIELD_NUMBER: _ClassVar[int]
    job_name: str
    steps: _containers.RepeatedCompositeFieldContainer[Step]
    settings: _containers.ScalarMap[str, str]
    environment: _containers.ScalarMap[str, str]
    config_file: str
    release: str
    client: str
    ticket: bytes
    max_parallelism: int
    dead_letters: KafkaSink
    attach: bool
    submitted: SubmittedJob
    dead_letter_rows: ConnectorSink
    host: str
    pid: int
    reports: bool
    withdrawals: bool
    holds: bool
    takes_defaults: bool
    sorts_keys: bool
    def __init__(self, job_name: _Optional[str] = ..., steps: _Optional[_Iterable[_Union[Step, _Mapping]]] = ..., settings: _Optional[_Mapping[str, str]] = ..., environment: _Optional[_Mapping[str, str]] = ..., config_file: _Optional[str] = ..., release: _Optional[str] = ..., client: _Optional[str] = ..., ticket: _Optional[bytes] = ..., max_parallelism: _Optional[int] = ..., dead_letters: _Optional[_Union[KafkaSink, _Mapping]] = ..., attach: _Optional[bool] = ..., submitted: _Optional[_Union[SubmittedJob, _Mapping]] = ..., dead_letter_rows: _Optional[_Union[ConnectorSink, _Mapping]] = ..., host: _Optional[str] = ..., pid: _Optional[int] = ..., reports: _Optional[bool] = ..., withdrawals: _Optional[bool] = ..., holds: _Optional[bool] = ..., takes_defaults: _Optional[bool] = ..., sorts_keys: _Optional[bool] = ...) -> None: ...

class SubmittedJob(_message.Message):
    __slots__ = ("job_id", "slots")
    JOB_ID_FIELD_NUMBER: _ClassVar[int]
    SLOTS_FIELD_NUMBER: _ClassVar[int]
    job_id: str
    slots: int
    def __init__(self, job_id: _Optional[str] = ..., slots: _Optional[int] = ...) -> None: ...

class Step(_message.Message):
    __slots__ = ("uid", "name", "inputs", "parallelism", "max_parallelism", "new_chain", "on_error", "schemas", "kafka_source", "given_source", "function", "window", "join", "elsewhere", "kafka_sink", "connector_source", "program_source", "connector_sink", "final", "built_in", "outer_join", "waiting_join")
    class SchemasEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    UID_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    INPUTS_FIELD_NUMBER: _ClassVar[int]
    PARALLELISM_FIELD_NUMBER: _ClassVar[int]
    MAX_PARALLELISM_FIELD_NUMBER: _ClassVar[int]
    NEW_CHAIN_FIELD_NUMBER: _ClassVar[int]
    ON_ERROR_FIELD_NUMBER: _ClassVar[int]
    SCHEMAS_FIELD_NUMBER: _ClassVar[int]
    KAFKA_SOURCE_FIELD_NUMBER: _ClassVar[int]
    GIVEN_SOURCE_FIELD_NUMBER: _ClassVar[int]
    FUNCTION_FIELD_NUMBER: _ClassVar[int]
    WINDOW_FIELD_NUMBER: _ClassVar[int]
    JOIN_FIELD_NUMBER: _ClassVar[int]
    ELSEWHERE_FIELD_NUMBER: _ClassVar[int]
    KAFKA_SINK_FIELD_NUMBER: _ClassVar[int]
    CONNECTOR_SOURCE_FIELD_NUMBER: _ClassVar[int]
    PROGRAM_SOURCE_FIELD_NUMBER: _ClassVar[int]
    CONNECTOR_SINK_FIELD_NUMBER: _ClassVar[int]
    FINAL_FIELD_NUMBER: _ClassVar[int]
    BUILT_IN_FIELD_NUMBER: _ClassVar[int]
    OUTER_JOIN_FIELD_NUMBER: _ClassVar[int]
    WAITING_JOIN_FIELD_NUMBER: _ClassVar[int]
    uid: str
    name: str
    inputs: _containers.RepeatedCompositeFieldContainer[Input]
    parallelism: int
    max_parallelism: int
    new_chain: bool
    on_error: RecordErrors
    schemas: _containers.ScalarMap[str, str]
    kafka_source: KafkaSource
    given_source: GivenSource
    function: Function
    window: Window
    join: Join
    elsewhere: Elsewhere
    kafka_sink: KafkaSink
    connector_source: ConnectorSource
    program_source: ProgramSource
    connector_sink: ConnectorSink
    final: Final
    built_in: BuiltIn
    outer_join: Join
    waiting_join: Join
    def __init__(self, uid: _Optional[str] = ..., name: _Optional[str] = ..., inputs: _Optional[_Iterable[_Union[Input, _Mapping]]] = ..., parallelism: _Optional[int] = ..., max_parallelism: _Optional[int] = ..., new_chain: _Optional[bool] = ..., on_error: _Optional[_Union[RecordErrors, _Mapping]] = ..., schemas: _Optional[_Mapping[str, str]] = ..., kafka_source: _Optional[_Union[KafkaSource, _Mapping]] = ..., given_source: _Optional[_Union[GivenSource, _Mapping]] = ..., function: _Optional[_Union[Function, _Mapping]] = ..., window: _Optional[_Union[Window, _Mapping]] = ..., join: _Optional[_Union[Join, _Mapping]] = ..., elsewhere: _Optional[_Union[Elsewhere, _Mapping]] = ..., kafka_sink: _Optional[_Union[KafkaSink, _Mapping]] = ..., connector_source: _Optional[_Union[ConnectorSource, _Mapping]] = ..., program_source: _Optional[_Union[ProgramSource, _Mapping]] = ..., connector_sink: _Optional[_Union[ConnectorSink, _Mapping]] = ..., final: _Optional[_Union[Final, _Mapping]] = ..., built_in: _Optional[_Union[BuiltIn, _Mapping]] = ..., outer_join: _Optional[_Union[Join, _Mapping]] = ..., waiting_join: _Optional[_Union[Join, _Mapping]] = ...) -> None: ...

class BuiltIn(_message.Message):
    __slots__ = ("name", "properties", "assigner", "allowed_lateness_ms", "early_results_ms")
    class PropertiesEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    NAME_FIELD_NUMBER: _ClassVar[int]
    PROPERTIES_FIELD_NUMBER: _ClassVar[int]
    ASSIGNER_FIELD_NUMBER: _ClassVar[int]
    ALLOWED_LATENESS_MS_FIELD_NUMBER: _ClassVar[int]
    EARLY_RESULTS_MS_FIELD_NUMBER: _ClassVar[int]
    name: str
    properties: _containers.ScalarMap[str, str]
    assigner: WindowAssigner
    allowed_lateness_ms: int
    early_results_ms: int
    def __init__(self, name: _Optional[str] = ..., properties: _Optional[_Mapping[str, str]] = ..., assigner: _Optional[_Union[WindowAssigner, _Mapping]] = ..., allowed_lateness_ms: _Optional[int] = ..., early_results_ms: _Optional[int] = ...) -> None: ...

class Final(_message.Message):
    __slots__ = ("longest_wait_ms",)
    LONGEST_WAIT_MS_FIELD_NUMBER: _ClassVar[int]
    longest_wait_ms: int
    def __init__(self, longest_wait_ms: _Optional[int] = ...) -> None: ...

class RecordErrors(_message.Message):
    __slots__ = ("action", "dead_letter_topic", "dead_letters", "initial_backoff_ms", "max_backoff_ms", "timeout_ms", "dead_letter_rows")
    ACTION_FIELD_NUMBER: _ClassVar[int]
    DEAD_LETTER_TOPIC_FIELD_NUMBER: _ClassVar[int]
    DEAD_LETTERS_FIELD_NUMBER: _ClassVar[int]
    INITIAL_BACKOFF_MS_FIELD_NUMBER: _ClassVar[int]
    MAX_BACKOFF_MS_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_MS_FIELD_NUMBER: _ClassVar[int]
    DEAD_LETTER_ROWS_FIELD_NUMBER: _ClassVar[int]
    action: str
    dead_letter_topic: str
    dead_letters: KafkaSink
    initial_backoff_ms: int
    max_backoff_ms: int
    timeout_ms: int
    dead_letter_rows: ConnectorSink
    def __init__(self, action: _Optional[str] = ..., dead_letter_topic: _Optional[str] = ..., dead_letters: _Optional[_Union[KafkaSink, _Mapping]] = ..., initial_backoff_ms: _Optional[int] = ..., max_backoff_ms: _Optional[int] = ..., timeout_ms: _Optional[int] = ..., dead_letter_rows: _Optional[_Union[ConnectorSink, _Mapping]] = ...) -> None: ...

class Input(_message.Message):
    __slots__ = ("step", "output", "partitioning", "key_type", "argument", "functions", "revisions")
    STEP_FIELD_NUMBER: _ClassVar[int]
    OUTPUT_FIELD_NUMBER: _ClassVar[int]
    PARTITIONING_FIELD_NUMBER: _ClassVar[int]
    KEY_TYPE_FIELD_NUMBER: _ClassVar[int]
    ARGUMENT_FIELD_NUMBER: _ClassVar[int]
    FUNCTIONS_FIELD_NUMBER: _ClassVar[int]
    REVISIONS_FIELD_NUMBER: _ClassVar[int]
    step: int
    output: int
    partitioning: Partitioning
    key_type: str
    argument: int
    functions: _containers.RepeatedScalarFieldContainer[FunctionKind]
    revisions: bool
    def __init__(self, step: _Optional[int] = ..., output: _Optional[int] = ..., partitioning: _Optional[_Union[Partitioning, str]] = ..., key_type: _Optional[str] = ..., argument: _Optional[int] = ..., functions: _Optional[_Iterable[_Union[FunctionKind, str]]] = ..., revisions: _Optional[bool] = ...) -> None: ...

class KafkaSource(_message.Message):
    __slots__ = ("topics", "topic_pattern", "properties", "start", "stop", "watermarks", "with_keys", "with_headers", "with_positions", "with_timestamps")
    class PropertiesEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    TOPICS_FIELD_NUMBER: _ClassVar[int]
    TOPIC_PATTERN_FIELD_NUMBER: _ClassVar[int]
    PROPERTIES_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    STOP_FIELD_NUMBER: _ClassVar[int]
    WATERMARKS_FIELD_NUMBER: _ClassVar[int]
    WITH_KEYS_FIELD_NUMBER: _ClassVar[int]
    WITH_HEADERS_FIELD_NUMBER: _ClassVar[int]
    WITH_POSITIONS_FIELD_NUMBER: _ClassVar[int]
    WITH_TIMESTAMPS_FIELD_NUMBER: _ClassVar[int]
    topics: _containers.RepeatedScalarFieldContainer[str]
    topic_pattern: str
    properties: _containers.ScalarMap[str, str]
    start: Offsets
    stop: Offsets
    watermarks: Watermarks
    with_keys: bool
    with_headers: bool
    with_positions: bool
    with_timestamps: bool
    def __init__(self, topics: _Optional[_Iterable[str]] = ..., topic_pattern: _Optional[str] = ..., properties: _Optional[_Mapping[str, str]] = ..., start: _Optional[_Union[Offsets, _Mapping]] = ..., stop: _Optional[_Union[Offsets, _Mapping]] = ..., watermarks: _Optional[_Union[Watermarks, _Mapping]] = ..., with_keys: _Optional[bool] = ..., with_headers: _Optional[bool] = ..., with_positions: _Optional[bool] = ..., with_timestamps: _Optional[bool] = ...) -> None: ...

class Offsets(_message.Message):
    __slots__ = ("mode", "reset_strategy", "timestamp", "offsets")
    MODE_FIELD_NUMBER: _ClassVar[int]
    RESET_STRATEGY_FIELD_NUMBER: _ClassVar[int]
    TIMESTAMP_FIELD_NUMBER: _ClassVar[int]
    OFFSETS_FIELD_NUMBER: _ClassVar[int]
    mode: str
    reset_strategy: str
    timestamp: int
    offsets: _containers.RepeatedCompositeFieldContainer[PartitionOffset]
    def __init__(self, mode: _Optional[str] = ..., reset_strategy: _Optional[str] = ..., timestamp: _Optional[int] = ..., offsets: _Optional[_Iterable[_Union[PartitionOffset, _Mapping]]] = ...) -> None: ...

class PartitionOffset(_message.Message):
    __slots__ = ("topic", "partition", "offset")
    TOPIC_FIELD_NUMBER: _ClassVar[int]
    PARTITION_FIELD_NUMBER: _ClassVar[int]
    OFFSET_FIELD_NUMBER: _ClassVar[int]
    topic: str
    partition: int
    offset: int
    def __init__(self, topic: _Optional[str] = ..., partition: _Optional[int] = ..., offset: _Optional[int] = ...) -> None: ...

class GivenSource(_message.Message):
    __slots__ = ("records", "watermarks")
    RECORDS_FIELD_NUMBER: _ClassVar[int]
    WATERMARKS_FIELD_NUMBER: _ClassVar[int]
    records: Records
    watermarks: Watermarks
    def __init__(self, records: _Optional[_Union[Records, _Mapping]] = ..., watermarks: _Optional[_Union[Watermarks, _Mapping]] = ...) -> None: ...

class ConnectorSource(_message.Message):
    __slots__ = ("connector", "paths", "properties", "watermarks", "with_positions", "with_timestamps", "row_type")
    class PropertiesEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    CONNECTOR_FIELD_NUMBER: _ClassVar[int]
    PATHS_FIELD_NUMBER: _ClassVar[int]
    PROPERTIES_FIELD_NUMBER: _ClassVar[int]
    WATERMARKS_FIELD_NUMBER: _ClassVar[int]
    WITH_POSITIONS_FIELD_NUMBER: _ClassVar[int]
    WITH_TIMESTAMPS_FIELD_NUMBER: _ClassVar[int]
    ROW_TYPE_FIELD_NUMBER: _ClassVar[int]
    connector: str
    paths: _containers.RepeatedScalarFieldContainer[str]
    properties: _containers.ScalarMap[str, str]
    watermarks: Watermarks
    with_positions: bool
    with_timestamps: bool
    row_type: str
    def __init__(self, connector: _Optional[str] = ..., paths: _Optional[_Iterable[str]] = ..., properties: _Optional[_Mapping[str, str]] = ..., watermarks: _Optional[_Union[Watermarks, _Mapping]] = ..., with_positions: _Optional[bool] = ..., with_timestamps: _Optional[bool] = ..., row_type: _Optional[str] = ...) -> None: ...

class ProgramSource(_message.Message):
    __slots__ = ("discovery_interval_ms", "watermarks", "with_timestamps")
    DISCOVERY_INTERVAL_MS_FIELD_NUMBER: _ClassVar[int]
    WATERMARKS_FIELD_NUMBER: _ClassVar[int]
    WITH_TIMESTAMPS_FIELD_NUMBER: _ClassVar[int]
    discovery_interval_ms: int
    watermarks: Watermarks
    with_timestamps: bool
    def __init__(self, discovery_interval_ms: _Optional[int] = ..., watermarks: _Optional[_Union[Watermarks, _Mapping]] = ..., with_timestamps: _Optional[bool] = ...) -> None: ...

class Watermarks(_message.Message):
    __slots__ = ("out_of_orderness_ms", "idle_ms", "quiet_ms", "never_quiet", "alignment_group", "max_drift_ms")
    OUT_OF_ORDERNESS_MS_FIELD_NUMBER: _ClassVar[int]
    IDLE_MS_FIELD_NUMBER: _ClassVar[int]
    QUIET_MS_FIELD_NUMBER: _ClassVar[int]
    NEVER_QUIET_FIELD_NUMBER: _ClassVar[int]
    ALIGNMENT_GROUP_FIELD_NUMBER: _ClassVar[int]
    MAX_DRIFT_MS_FIELD_NUMBER: _ClassVar[int]
    out_of_orderness_ms: int
    idle_ms: int
    quiet_ms: int
    never_quiet: bool
    alignment_group: str
    max_drift_ms: int
    def __init__(self, out_of_orderness_ms: _Optional[int] = ..., idle_ms: _Optional[int] = ..., quiet_ms: _Optional[int] = ..., never_quiet: _Optional[bool] = ..., alignment_group: _Optional[str] = ..., max_drift_ms: _Optional[int] = ...) -> None: ...

class Function(_message.Message):
    __slots__ = ("states", "operator_states", "snapshots", "time", "timers", "assigns_timestamps", "sink", "input_type", "output_type", "key_type", "reads_on_demand", "capacity", "fans_out")
    STATES_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_STATES_FIELD_NUMBER: _ClassVar[int]
    SNAPSHOTS_FIELD_NUMBER: _ClassVar[int]
    TIME_FIELD_NUMBER: _ClassVar[int]
    TIMERS_FIELD_NUMBER: _ClassVar[int]
    ASSIGNS_TIMESTAMPS_FIELD_NUMBER: _ClassVar[int]
    SINK_FIELD_NUMBER: _ClassVar[int]
    INPUT_TYPE_FIELD_NUMBER: _ClassVar[int]
    OUTPUT_TYPE_FIELD_NUMBER: _ClassVar[int]
    KEY_TYPE_FIELD_NUMBER: _ClassVar[int]
    READS_ON_DEMAND_FIELD_NUMBER: _ClassVar[int]
    CAPACITY_FIELD_NUMBER: _ClassVar[int]
    FANS_OUT_FIELD_NUMBER: _ClassVar[int]
    states: _containers.RepeatedCompositeFieldContainer[State]
    operator_states: _containers.RepeatedCompositeFieldContainer[State]
    snapshots: bool
    time: bool
    timers: bool
    assigns_timestamps: bool
    sink: bool
    input_type: str
    output_type: str
    key_type: str
    reads_on_demand: bool
    capacity: int
    fans_out: bool
    def __init__(self, states: _Optional[_Iterable[_Union[State, _Mapping]]] = ..., operator_states: _Optional[_Iterable[_Union[State, _Mapping]]] = ..., snapshots: _Optional[bool] = ..., time: _Optional[bool] = ..., timers: _Optional[bool] = ..., assigns_timestamps: _Optional[bool] = ..., sink: _Optional[bool] = ..., input_type: _Optional[str] = ..., output_type: _Optional[str] = ..., key_type: _Optional[str] = ..., reads_on_demand: _Optional[bool] = ..., capacity: _Optional[int] = ..., fans_out: _Optional[bool] = ...) -> None: ...

class State(_message.Message):
    __slots__ = ("name", "kind", "type", "map_key_type", "type_version", "migrates", "ttl_ms", "ttl_refresh_on_read", "ttl_return_expired", "schema")
    class MigratesEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: int
        value: str
        def __init__(self, key: _Optional[int] = ..., value: _Optional[str] = ...) -> None: ...
    NAME_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    TYPE_FIELD_NUMBER: _ClassVar[int]
    MAP_KEY_TYPE_FIELD_NUMBER: _ClassVar[int]
    TYPE_VERSION_FIELD_NUMBER: _ClassVar[int]
    MIGRATES_FIELD_NUMBER: _ClassVar[int]
    TTL_MS_FIELD_NUMBER: _ClassVar[int]
    TTL_REFRESH_ON_READ_FIELD_NUMBER: _ClassVar[int]
    TTL_RETURN_EXPIRED_FIELD_NUMBER: _ClassVar[int]
    SCHEMA_FIELD_NUMBER: _ClassVar[int]
    name: str
    kind: StateKind
    type: str
    map_key_type: str
    type_version: int
    migrates: _containers.ScalarMap[int, str]
    ttl_ms: int
    ttl_refresh_on_read: bool
    ttl_return_expired: bool
    schema: str
    def __init__(self, name: _Optional[str] = ..., kind: _Optional[_Union[StateKind, str]] = ..., type: _Optional[str] = ..., map_key_type: _Optional[str] = ..., type_version: _Optional[int] = ..., migrates: _Optional[_Mapping[int, str]] = ..., ttl_ms: _Optional[int] = ..., ttl_refresh_on_read: _Optional[bool] = ..., ttl_return_expired: _Optional[bool] = ..., schema: _Optional[str] = ...) -> None: ...

class Window(_message.Message):
    __slots__ = ("assigner", "aggregate", "type", "allowed_lateness_ms", "early_results_ms", "fold", "aggregate_kind", "accumulator_type", "accumulator_kind")
    ASSIGNER_FIELD_NUMBER: _ClassVar[int]
    AGGREGATE_FIELD_NUMBER: _ClassVar[int]
    TYPE_FIELD_NUMBER: _ClassVar[int]
    ALLOWED_LATENESS_MS_FIELD_NUMBER: _ClassVar[int]
    EARLY_RESULTS_MS_FIELD_NUMBER: _ClassVar[int]
    FOLD_FIELD_NUMBER: _ClassVar[int]
    AGGREGATE_KIND_FIELD_NUMBER: _ClassVar[int]
    ACCUMULATOR_TYPE_FIELD_NUMBER: _ClassVar[int]
    ACCUMULATOR_KIND_FIELD_NUMBER: _ClassVar[int]
    assigner: WindowAssigner
    aggregate: Aggregate
    type: str
    allowed_lateness_ms: int
    early_results_ms: int
    fold: int
    aggregate_kind: str
    accumulator_type: str
    accumulator_kind: str
    def __init__(self, assigner: _Optional[_Union[WindowAssigner, _Mapping]] = ..., aggregate: _Optional[_Union[Aggregate, str]] = ..., type: _Optional[str] = ..., allowed_lateness_ms: _Optional[int] = ..., early_results_ms: _Optional[int] = ..., fold: _Optional[int] = ..., aggregate_kind: _Optional[str] = ..., accumulator_type: _Optional[str] = ..., accumulator_kind: _Optional[str] = ...) -> None: ...

class WindowAssigner(_message.Message):
    __slots__ = ("size_ms", "slide_ms", "offset_ms", "time_zone", "gap_ms", "count", "count_slide", "processing_time", "months")
    SIZE_MS_FIELD_NUMBER: _ClassVar[int]
    SLIDE_MS_FIELD_NUMBER: _ClassVar[int]
    OFFSET_MS_FIELD_NUMBER: _ClassVar[int]
    TIME_ZONE_FIELD_NUMBER: _ClassVar[int]
    GAP_MS_FIELD_NUMBER: _ClassVar[int]
    COUNT_FIELD_NUMBER: _ClassVar[int]
    COUNT_SLIDE_FIELD_NUMBER: _ClassVar[int]
    PROCESSING_TIME_FIELD_NUMBER: _ClassVar[int]
    MONTHS_FIELD_NUMBER: _ClassVar[int]
    size_ms: int
    slide_ms: int
    offset_ms: int
    time_zone: str
    gap_ms: int
    count: int
    count_slide: int
    processing_time: bool
    months: int
    def __init__(self, size_ms: _Optional[int] = ..., slide_ms: _Optional[int] = ..., offset_ms: _Optional[int] = ..., time_zone: _Optional[str] = ..., gap_ms: _Optional[int] = ..., count: _Optional[int] = ..., count_slide: _Optional[int] = ..., processing_time: _Optional[bool] = ..., months: _Optional[int] = ...) -> None: ...

class Join(_message.Message):
    __slots__ = ("kind", "left_outer", "left_type", "right_type", "assigner", "lower_ms", "upper_ms", "merges_rows", "allowed_lateness_ms", "right_outer", "waits_for_table", "may_wait_for_table")
    KIND_FIELD_NUMBER: _ClassVar[int]
    LEFT_OUTER_FIELD_NUMBER: _ClassVar[int]
    LEFT_TYPE_FIELD_NUMBER: _ClassVar[int]
    RIGHT_TYPE_FIELD_NUMBER: _ClassVar[int]
    ASSIGNER_FIELD_NUMBER: _ClassVar[int]
    LOWER_MS_FIELD_NUMBER: _ClassVar[int]
    UPPER_MS_FIELD_NUMBER: _ClassVar[int]
    MERGES_ROWS_FIELD_NUMBER: _ClassVar[int]
    ALLOWED_LATENESS_MS_FIELD_NUMBER: _ClassVar[int]
    RIGHT_OUTER_FIELD_NUMBER: _ClassVar[int]
    WAITS_FOR_TABLE_FIELD_NUMBER: _ClassVar[int]
    MAY_WAIT_FOR_TABLE_FIELD_NUMBER: _ClassVar[int]
    kind: JoinKind
    left_outer: bool
    left_type: str
    right_type: str
    assigner: WindowAssigner
    lower_ms: int
    upper_ms: int
    merges_rows: bool
    allowed_lateness_ms: int
    right_outer: bool
    waits_for_table: bool
    may_wait_for_table: bool
    def __init__(self, kind: _Optional[_Union[JoinKind, str]] = ..., left_outer: _Optional[bool] = ..., left_type: _Optional[str] = ..., right_type: _Optional[str] = ..., assigner: _Optional[_Union[WindowAssigner, _Mapping]] = ..., lower_ms: _Optional[int] = ..., upper_ms: _Optional[int] = ..., merges_rows: _Optional[bool] = ..., allowed_lateness_ms: _Optional[int] = ..., right_outer: _Optional[bool] = ..., waits_for_table: _Optional[bool] = ..., may_wait_for_table: _Optional[bool] = ...) -> None: ...

class Elsewhere(_message.Message):
    __slots__ = ("input_type", "output_type", "states", "timers")
    INPUT_TYPE_FIELD_NUMBER: _ClassVar[int]
    OUTPUT_TYPE_FIELD_NUMBER: _ClassVar[int]
    STATES_FIELD_NUMBER: _ClassVar[int]
    TIMERS_FIELD_NUMBER: _ClassVar[int]
    input_type: str
    output_type: str
    states: _containers.RepeatedCompositeFieldContainer[State]
    timers: bool
    def __init__(self, input_type: _Optional[str] = ..., output_type: _Optional[str] = ..., states: _Optional[_Iterable[_Union[State, _Mapping]]] = ..., timers: _Optional[bool] = ...) -> None: ...

class KafkaSink(_message.Message):
    __slots__ = ("topics", "properties", "guarantee")
    class PropertiesEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    TOPICS_FIELD_NUMBER: _ClassVar[int]
    PROPERTIES_FIELD_NUMBER: _ClassVar[int]
    GUARANTEE_FIELD_NUMBER: _ClassVar[int]
    topics: _containers.RepeatedScalarFieldContainer[str]
    properties: _containers.ScalarMap[str, str]
    guarantee: str
    def __init__(self, topics: _Optional[_Iterable[str]] = ..., properties: _Optional[_Mapping[str, str]] = ..., guarantee: _Optional[str] = ...) -> None: ...

class ConnectorSink(_message.Message):
    __slots__ = ("connector", "target", "properties")
    class PropertiesEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    CONNECTOR_FIELD_NUMBER: _ClassVar[int]
    TARGET_FIELD_NUMBER: _ClassVar[int]
    PROPERTIES_FIELD_NUMBER: _ClassVar[int]
    connector: str
    target: str
    properties: _containers.ScalarMap[str, str]
    def __init__(self, connector: _Optional[str] = ..., target: _Optional[str] = ..., properties: _Optional[_Mapping[str, str]] = ...) -> None: ...

class Column(_message.Message):
    __slots__ = ("data", "lengths")
    DATA_FIELD_NUMBER: _ClassVar[int]
    LENGTHS_FIELD_NUMBER: _ClassVar[int]
    data: bytes
    lengths: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, data: _Optional[bytes] = ..., lengths: _Optional[_Iterable[int]] = ...) -> None: ...

class Records(_message.Message):
    __slots__ = ("count", "values", "keys", "timestamps", "headers", "topics", "partitions", "offsets", "window_starts", "window_ends", "rights", "revisions")
    COUNT_FIELD_NUMBER: _ClassVar[int]
    VALUES_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    TIMESTAMPS_FIELD_NUMBER: _ClassVar[int]
    HEADERS_FIELD_NUMBER: _ClassVar[int]
    TOPICS_FIELD_NUMBER: _ClassVar[int]
    PARTITIONS_FIELD_NUMBER: _ClassVar[int]
    OFFSETS_FIELD_NUMBER: _ClassVar[int]
    WINDOW_STARTS_FIELD_NUMBER: _ClassVar[int]
    WINDOW_ENDS_FIELD_NUMBER: _ClassVar[int]
    RIGHTS_FIELD_NUMBER: _ClassVar[int]
    REVISIONS_FIELD_NUMBER: _ClassVar[int]
    count: int
    values: Column
    keys: Column
    timestamps: _containers.RepeatedScalarFieldContainer[int]
    headers: Column
    topics: Column
    partitions: _containers.RepeatedScalarFieldContainer[int]
    offsets: _containers.RepeatedScalarFieldContainer[int]
    window_starts: _containers.RepeatedScalarFieldContainer[int]
    window_ends: _containers.RepeatedScalarFieldContainer[int]
    rights: Column
    revisions: Column
    def __init__(self, count: _Optional[int] = ..., values: _Optional[_Union[Column, _Mapping]] = ..., keys: _Optional[_Union[Column, _Mapping]] = ..., timestamps: _Optional[_Iterable[int]] = ..., headers: _Optional[_Union[Column, _Mapping]] = ..., topics: _Optional[_Union[Column, _Mapping]] = ..., partitions: _Optional[_Iterable[int]] = ..., offsets: _Optional[_Iterable[int]] = ..., window_starts: _Optional[_Iterable[int]] = ..., window_ends: _Optional[_Iterable[int]] = ..., rights: _Optional[_Union[Column, _Mapping]] = ..., revisions: _Optional[_Union[Column, _Mapping]] = ...) -> None: ...

class Call(_message.Message):
    __slots__ = ("id", "kind", "instance", "step", "open", "records", "argument", "keys", "key_indexes", "states", "watermark", "processing_time", "checkpoint_id", "round", "key_spans", "left_out", "poll", "peeks", "may_postpone", "next_instance", "undone_calls")
    class PeeksEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: int
        def __init__(self, key: _Optional[str] = ..., value: _Optional[int] = ...) -> None: ...
    ID_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    INSTANCE_FIELD_NUMBER: _ClassVar[int]
    STEP_FIELD_NUMBER: _ClassVar[int]
    OPEN_FIELD_NUMBER: _ClassVar[int]
    RECORDS_FIELD_NUMBER: _ClassVar[int]
    ARGUMENT_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    KEY_INDEXES_FIELD_NUMBER: _ClassVar[int]
    STATES_FIELD_NUMBER: _ClassVar[int]
    WATERMARK_FIELD_NUMBER: _ClassVar[int]
    PROCESSING_TIME_FIELD_NUMBER: _ClassVar[int]
    CHECKPOINT_ID_FIELD_NUMBER: _ClassVar[int]
    ROUND_FIELD_NUMBER: _ClassVar[int]
    KEY_SPANS_FIELD_NUMBER: _ClassVar[int]
    LEFT_OUT_FIELD_NUMBER: _ClassVar[int]
    POLL_FIELD_NUMBER: _ClassVar[int]
    PEEKS_FIELD_NUMBER: _ClassVar[int]
    MAY_POSTPONE_FIELD_NUMBER: _ClassVar[int]
    NEXT_INSTANCE_FIELD_NUMBER: _ClassVar[int]
    UNDONE_CALLS_FIELD_NUMBER: _ClassVar[int]
    id: int
    kind: CallKind
    instance: int
    step: int
    open: Open
    records: Records
    argument: int
    keys: Column
    key_indexes: _containers.RepeatedScalarFieldContainer[int]
    states: _containers.RepeatedCompositeFieldContainer[Column]
    watermark: int
    processing_time: int
    checkpoint_id: int
    round: int
    key_spans: _containers.RepeatedScalarFieldContainer[int]
    left_out: _containers.RepeatedCompositeFieldContainer[Read]
    poll: Poll
    peeks: _containers.ScalarMap[str, int]
    may_postpone: bool
    next_instance: int
    undone_calls: int
    def __init__(self, id: _Optional[int] = ..., kind: _Optional[_Union[CallKind, str]] = ..., instance: _Optional[int] = ..., step: _Optional[int] = ..., open: _Optional[_Union[Open, _Mapping]] = ..., records: _Optional[_Union[Records, _Mapping]] = ..., argument: _Optional[int] = ..., keys: _Optional[_Union[Column, _Mapping]] = ..., key_indexes: _Optional[_Iterable[int]] = ..., states: _Optional[_Iterable[_Union[Column, _Mapping]]] = ..., watermark: _Optional[int] = ..., processing_time: _Optional[int] = ..., checkpoint_id: _Optional[int] = ..., round: _Optional[int] = ..., key_spans: _Optional[_Iterable[int]] = ..., left_out: _Optional[_Iterable[_Union[Read, _Mapping]]] = ..., poll: _Optional[_Union[Poll, _Mapping]] = ..., peeks: _Optional[_Mapping[str, int]] = ..., may_postpone: _Optional[bool] = ..., next_instance: _Optional[int] = ..., undone_calls: _Optional[int] = ...) -> None: ...

class Poll(_message.Message):
    __slots__ = ("split", "cursor", "limit")
    SPLIT_FIELD_NUMBER: _ClassVar[int]
    CURSOR_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    split: str
    cursor: bytes
    limit: int
    def __init__(self, split: _Optional[str] = ..., cursor: _Optional[bytes] = ..., limit: _Optional[int] = ...) -> None: ...

class Polled(_message.Message):
    __slots__ = ("cursor", "end", "wait_ms")
    CURSOR_FIELD_NUMBER: _ClassVar[int]
    END_FIELD_NUMBER: _ClassVar[int]
    WAIT_MS_FIELD_NUMBER: _ClassVar[int]
    cursor: bytes
    end: bool
    wait_ms: int
    def __init__(self, cursor: _Optional[bytes] = ..., end: _Optional[bool] = ..., wait_ms: _Optional[int] = ...) -> None: ...

class Read(_message.Message):
    __slots__ = ("state", "key_index", "map_key")
    STATE_FIELD_NUMBER: _ClassVar[int]
    KEY_INDEX_FIELD_NUMBER: _ClassVar[int]
    MAP_KEY_FIELD_NUMBER: _ClassVar[int]
    state: int
    key_index: int
    map_key: bytes
    def __init__(self, state: _Optional[int] = ..., key_index: _Optional[int] = ..., map_key: _Optional[bytes] = ...) -> None: ...

class Found(_message.Message):
    __slots__ = ("instance", "value", "whole", "error")
    INSTANCE_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    WHOLE_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    instance: int
    value: bytes
    whole: bool
    error: str
    def __init__(self, instance: _Optional[int] = ..., value: _Optional[bytes] = ..., whole: _Optional[bool] = ..., error: _Optional[str] = ...) -> None: ...

class Open(_message.Message):
    __slots__ = ("job_name", "subtask_index", "parallelism", "attempt", "operator_states", "restored", "custom_parallelism", "local_outputs", "chain", "source_values", "prefixes", "defaults", "sorts_keys")
    class CustomParallelismEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: int
        value: int
        def __init__(self, key: _Optional[int] = ..., value: _Optional[int] = ...) -> None: ...
    JOB_NAME_FIELD_NUMBER: _ClassVar[int]
    SUBTASK_INDEX_FIELD_NUMBER: _ClassVar[int]
    PARALLELISM_FIELD_NUMBER: _ClassVar[int]
    ATTEMPT_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_STATES_FIELD_NUMBER: _ClassVar[int]
    RESTORED_FIELD_NUMBER: _ClassVar[int]
    CUSTOM_PARALLELISM_FIELD_NUMBER: _ClassVar[int]
    LOCAL_OUTPUTS_FIELD_NUMBER: _ClassVar[int]
    CHAIN_FIELD_NUMBER: _ClassVar[int]
    SOURCE_VALUES_FIELD_NUMBER: _ClassVar[int]
    PREFIXES_FIELD_NUMBER: _ClassVar[int]
    DEFAULTS_FIELD_NUMBER: _ClassVar[int]
    SORTS_KEYS_FIELD_NUMBER: _ClassVar[int]
    job_name: str
    subtask_index: int
    parallelism: int
    attempt: int
    operator_states: _containers.RepeatedScalarFieldContainer[bytes]
    restored: bool
    custom_parallelism: _containers.ScalarMap[int, int]
    local_outputs: _containers.RepeatedScalarFieldContainer[int]
    chain: int
    source_values: bool
    prefixes: bool
    defaults: str
    sorts_keys: bool
    def __init__(self, job_name: _Optional[str] = ..., subtask_index: _Optional[int] = ..., parallelism: _Optional[int] = ..., attempt: _Optional[int] = ..., operator_states: _Optional[_Iterable[bytes]] = ..., restored: _Optional[bool] = ..., custom_parallelism: _Optional[_Mapping[int, int]] = ..., local_outputs: _Optional[_Iterable[int]] = ..., chain: _Optional[int] = ..., source_values: _Optional[bool] = ..., prefixes: _Optional[bool] = ..., defaults: _Optional[str] = ..., sorts_keys: _Optional[bool] = ...) -> None: ...

class Answer(_message.Message):
    __slots__ = ("id", "outputs", "changes", "timers", "operator_states", "failure", "more", "read", "splits", "polled", "samples", "postponed", "next")
    ID_FIELD_NUMBER: _ClassVar[int]
    OUTPUTS_FIELD_NUMBER: _ClassVar[int]
    CHANGES_FIELD_NUMBER: _ClassVar[int]
    TIMERS_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_STATES_FIELD_NUMBER: _ClassVar[int]
    FAILURE_FIELD_NUMBER: _ClassVar[int]
    MORE_FIELD_NUMBER: _ClassVar[int]
    READ_FIELD_NUMBER: _ClassVar[int]
    SPLITS_FIELD_NUMBER: _ClassVar[int]
    POLLED_FIELD_NUMBER: _ClassVar[int]
    SAMPLES_FIELD_NUMBER: _ClassVar[int]
    POSTPONED_FIELD_NUMBER: _ClassVar[int]
    NEXT_FIELD_NUMBER: _ClassVar[int]
    id: int
    outputs: _containers.RepeatedCompositeFieldContainer[Output]
    changes: _containers.RepeatedCompositeFieldContainer[Changes]
    timers: Timers
    operator_states: _containers.RepeatedScalarFieldContainer[bytes]
    failure: Failure
    more: bool
    read: Read
    splits: _containers.RepeatedScalarFieldContainer[str]
    polled: Polled
    samples: _containers.RepeatedCompositeFieldContainer[Sample]
    postponed: _containers.RepeatedScalarFieldContainer[int]
    next: Answer
    def __init__(self, id: _Optional[int] = ..., outputs: _Optional[_Iterable[_Union[Output, _Mapping]]] = ..., changes: _Optional[_Iterable[_Union[Changes, _Mapping]]] = ..., timers: _Optional[_Union[Timers, _Mapping]] = ..., operator_states: _Optional[_Iterable[bytes]] = ..., failure: _Optional[_Union[Failure, _Mapping]] = ..., more: _Optional[bool] = ..., read: _Optional[_Union[Read, _Mapping]] = ..., splits: _Optional[_Iterable[str]] = ..., polled: _Optional[_Union[Polled, _Mapping]] = ..., samples: _Optional[_Iterable[_Union[Sample, _Mapping]]] = ..., postponed: _Optional[_Iterable[int]] = ..., next: _Optional[_Union[Answer, _Mapping]] = ...) -> None: ...

class Output(_message.Message):
    __slots__ = ("output", "records", "causes")
    OUTPUT_FIELD_NUMBER: _ClassVar[int]
    RECORDS_FIELD_NUMBER: _ClassVar[int]
    CAUSES_FIELD_NUMBER: _ClassVar[int]
    output: int
    records: Records
    causes: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, output: _Optional[int] = ..., records: _Optional[_Union[Records, _Mapping]] = ..., causes: _Optional[_Iterable[int]] = ...) -> None: ...

class Changes(_message.Message):
    __slots__ = ("state", "key_indexes", "operations", "values", "map_keys", "prefix_lengths", "prefix_records")
    STATE_FIELD_NUMBER: _ClassVar[int]
    KEY_INDEXES_FIELD_NUMBER: _ClassVar[int]
    OPERATIONS_FIELD_NUMBER: _ClassVar[int]
    VALUES_FIELD_NUMBER: _ClassVar[int]
    MAP_KEYS_FIELD_NUMBER: _ClassVar[int]
    PREFIX_LENGTHS_FIELD_NUMBER: _ClassVar[int]
    PREFIX_RECORDS_FIELD_NUMBER: _ClassVar[int]
    state: int
    key_indexes: _containers.RepeatedScalarFieldContainer[int]
    operations: _containers.RepeatedScalarFieldContainer[Operation]
    values: Column
    map_keys: Column
    prefix_lengths: _containers.RepeatedScalarFieldContainer[int]
    prefix_records: _containers.RepeatedScalarFieldContainer[int]
    def __init__(self, state: _Optional[int] = ..., key_indexes: _Optional[_Iterable[int]] = ..., operations: _Optional[_Iterable[_Union[Operation, str]]] = ..., values: _Optional[_Union[Column, _Mapping]] = ..., map_keys: _Optional[_Union[Column, _Mapping]] = ..., prefix_lengths: _Optional[_Iterable[int]] = ..., prefix_records: _Optional[_Iterable[int]] = ...) -> None: ...

class Timers(_message.Message):
    __slots__ = ("key_indexes", "times", "operations", "names")
    KEY_INDEXES_FIELD_NUMBER: _ClassVar[int]
    TIMES_FIELD_NUMBER: _ClassVar[int]
    OPERATIONS_FIELD_NUMBER: _ClassVar[int]
    NAMES_FIELD_NUMBER: _ClassVar[int]
    key_indexes: _containers.RepeatedScalarFieldContainer[int]
    times: _containers.RepeatedScalarFieldContainer[int]
    operations: _containers.RepeatedScalarFieldContainer[TimerOperation]
    names: Column
    def __init__(self, key_indexes: _Optional[_Iterable[int]] = ..., times: _Optional[_Iterable[int]] = ..., operations: _Optional[_Iterable[_Union[TimerOperation, str]]] = ..., names: _Optional[_Union[Column, _Mapping]] = ...) -> None: ...

class Failure(_message.Message):
    __slots__ = ("record", "message", "exception", "stack", "no_retry", "unreadable")
    RECORD_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    EXCEPTION_FIELD_NUMBER: _ClassVar[int]
    STACK_FIELD_NUMBER: _ClassVar[int]
    NO_RETRY_FIELD_NUMBER: _ClassVar[int]
    UNREADABLE_FIELD_NUMBER: _ClassVar[int]
    record: int
    message: str
    exception: str
    stack: str
    no_retry: bool
    unreadable: bool
    def __init__(self, record: _Optional[int] = ..., message: _Optional[str] = ..., exception: _Optional[str] = ..., stack: _Optional[str] = ..., no_retry: _Optional[bool] = ..., unreadable: _Optional[bool] = ...) -> None: ...

class DeliverRequest(_message.Message):
    __slots__ = ("job", "operator_uid", "failure", "rejections")
    JOB_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_UID_FIELD_NUMBER: _ClassVar[int]
    FAILURE_FIELD_NUMBER: _ClassVar[int]
    REJECTIONS_FIELD_NUMBER: _ClassVar[int]
    job: str
    operator_uid: str
    failure: str
    rejections: _containers.RepeatedCompositeFieldContainer[Rejection]
    def __init__(self, job: _Optional[str] = ..., operator_uid: _Optional[str] = ..., failure: _Optional[str] = ..., rejections: _Optional[_Iterable[_Union[Rejection, _Mapping]]] = ...) -> None: ...

class Rejection(_message.Message):
    __slots__ = ("index", "reason")
    INDEX_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    index: int
    reason: str
    def __init__(self, index: _Optional[int] = ..., reason: _Optional[str] = ...) -> None: ...

class DeliverResponse(_message.Message):
    __slots__ = ("sink", "position", "id", "records")
    SINK_FIELD_NUMBER: _ClassVar[int]
    POSITION_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    RECORDS_FIELD_NUMBER: _ClassVar[int]
    sink: str
    position: int
    id: str
    records: Records
    def __init__(self, sink: _Optional[str] = ..., position: _Optional[int] = ..., id: _Optional[str] = ..., records: _Optional[_Union[Records, _Mapping]] = ...) -> None: ...

class QueryRequest(_message.Message):
    __slots__ = ("job", "operator_uid", "state", "key_type", "keys", "map_key", "live", "page_size", "page_token")
    JOB_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_UID_FIELD_NUMBER: _ClassVar[int]
    STATE_FIELD_NUMBER: _ClassVar[int]
    KEY_TYPE_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    MAP_KEY_FIELD_NUMBER: _ClassVar[int]
    LIVE_FIELD_NUMBER: _ClassVar[int]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    job: str
    operator_uid: str
    state: State
    key_type: str
    keys: _containers.RepeatedScalarFieldContainer[bytes]
    map_key: bytes
    live: bool
    page_size: int
    page_token: str
    def __init__(self, job: _Optional[str] = ..., operator_uid: _Optional[str] = ..., state: _Optional[_Union[State, _Mapping]] = ..., key_type: _Optional[str] = ..., keys: _Optional[_Iterable[bytes]] = ..., map_key: _Optional[bytes] = ..., live: _Optional[bool] = ..., page_size: _Optional[int] = ..., page_token: _Optional[str] = ...) -> None: ...

class QueryResponse(_message.Message):
    __slots__ = ("entries", "checkpoint_id", "next_page_token")
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    CHECKPOINT_ID_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    entries: _containers.RepeatedCompositeFieldContainer[QueryEntry]
    checkpoint_id: int
    next_page_token: str
    def __init__(self, entries: _Optional[_Iterable[_Union[QueryEntry, _Mapping]]] = ..., checkpoint_id: _Optional[int] = ..., next_page_token: _Optional[str] = ...) -> None: ...

class QueryEntry(_message.Message):
    __slots__ = ("key", "value")
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    value: bytes
    def __init__(self, key: _Optional[bytes] = ..., value: _Optional[bytes] = ...) -> None: ...
