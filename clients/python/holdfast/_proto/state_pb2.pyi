from google.protobuf import struct_pb2 as _struct_pb2
from . import job_pb2 as _job_pb2
from . import metadata_pb2 as _metadata_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class SnapshotFault(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    SNAPSHOT_FAULT_UNSPECIFIED: _ClassVar[SnapshotFault]
    SNAPSHOT_FAULT_MISSING: _ClassVar[SnapshotFault]
    SNAPSHOT_FAULT_TRUNCATED: _ClassVar[SnapshotFault]
    SNAPSHOT_FAULT_TOO_LONG: _ClassVar[SnapshotFault]
    SNAPSHOT_FAULT_FLIPPED: _ClassVar[SnapshotFault]
    SNAPSHOT_FAULT_FOREIGN: _ClassVar[SnapshotFault]
SNAPSHOT_FAULT_UNSPECIFIED: SnapshotFault
SNAPSHOT_FAULT_MISSING: SnapshotFault
SNAPSHOT_FAULT_TRUNCATED: SnapshotFault
SNAPSHOT_FAULT_TOO_LONG: SnapshotFault
SNAPSHOT_FAULT_FLIPPED: SnapshotFault
SNAPSHOT_FAULT_FOREIGN: SnapshotFault

class StateSelector(_message.Message):
    __slots__ = ("job", "operator_uid", "state_name", "checkpoint_id")
    JOB_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_UID_FIELD_NUMBER: _ClassVar[int]
    STATE_NAME_FIELD_NUMBER: _ClassVar[int]
    CHECKPOINT_ID_FIELD_NUMBER: _ClassVar[int]
    job: str
    operator_uid: str
    state_name: str
    checkpoint_id: int
    def __init__(self, job: _Optional[str] = ..., operator_uid: _Optional[str] = ..., state_name: _Optional[str] = ..., checkpoint_id: _Optional[int] = ...) -> None: ...

class GetRequest(_message.Message):
    __slots__ = ("state", "keys")
    STATE_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    state: StateSelector
    keys: _containers.RepeatedScalarFieldContainer[bytes]
    def __init__(self, state: _Optional[_Union[StateSelector, _Mapping]] = ..., keys: _Optional[_Iterable[bytes]] = ...) -> None: ...

class GetResponse(_message.Message):
    __slots__ = ("entries", "type", "state_descriptor", "operator_state")
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    TYPE_FIELD_NUMBER: _ClassVar[int]
    STATE_DESCRIPTOR_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_STATE_FIELD_NUMBER: _ClassVar[int]
    entries: _containers.RepeatedCompositeFieldContainer[StateEntry]
    type: str
    state_descriptor: _job_pb2.StateDescriptor
    operator_state: _job_pb2.OperatorStateDescriptor
    def __init__(self, entries: _Optional[_Iterable[_Union[StateEntry, _Mapping]]] = ..., type: _Optional[str] = ..., state_descriptor: _Optional[_Union[_job_pb2.StateDescriptor, _Mapping]] = ..., operator_state: _Optional[_Union[_job_pb2.OperatorStateDescriptor, _Mapping]] = ...) -> None: ...

class StateEntry(_message.Message):
    __slots__ = ("key", "value", "found", "key_group", "part")
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    KEY_GROUP_FIELD_NUMBER: _ClassVar[int]
    PART_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    value: bytes
    found: bool
    key_group: int
    part: bytes
    def __init__(self, key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., found: _Optional[bool] = ..., key_group: _Optional[int] = ..., part: _Optional[bytes] = ...) -> None: ...

class ScanRequest(_message.Message):
    __slots__ = ("state", "page_size", "page_token", "keys_only", "decode")
    STATE_FIELD_NUMBER: _ClassVar[int]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    KEYS_ONLY_FIELD_NUMBER: _ClassVar[int]
    DECODE_FIELD_NUMBER: _ClassVar[int]
    state: StateSelector
    page_size: int
    page_token: bytes
    keys_only: bool
    decode: bool
    def __init__(self, state: _Optional[_Union[StateSelector, _Mapping]] = ..., page_size: _Optional[int] = ..., page_token: _Optional[bytes] = ..., keys_only: _Optional[bool] = ..., decode: _Optional[bool] = ...) -> None: ...

class ScanResponse(_message.Message):
    __slots__ = ("entries", "next_page_token", "type", "state_descriptor", "operator_state", "decoded")
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    TYPE_FIELD_NUMBER: _ClassVar[int]
    STATE_DESCRIPTOR_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_STATE_FIELD_NUMBER: _ClassVar[int]
    DECODED_FIELD_NUMBER: _ClassVar[int]
    entries: _containers.RepeatedCompositeFieldContainer[StateEntry]
    next_page_token: bytes
    type: str
    state_descriptor: _job_pb2.StateDescriptor
    operator_state: _job_pb2.OperatorStateDescriptor
    decoded: _containers.RepeatedCompositeFieldContainer[_struct_pb2.Value]
    def __init__(self, entries: _Optional[_Iterable[_Union[StateEntry, _Mapping]]] = ..., next_page_token: _Optional[bytes] = ..., type: _Optional[str] = ..., state_descriptor: _Optional[_Union[_job_pb2.StateDescriptor, _Mapping]] = ..., operator_state: _Optional[_Union[_job_pb2.OperatorStateDescriptor, _Mapping]] = ..., decoded: _Optional[_Iterable[_Union[_struct_pb2.Value, _Mapping]]] = ...) -> None: ...

class QueryRequest(_message.Message):
    __slots__ = ("job", "operator_uid", "state_name", "keys", "key_type", "map_key", "live", "page_size", "page_token")
    JOB_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_UID_FIELD_NUMBER: _ClassVar[int]
    STATE_NAME_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    KEY_TYPE_FIELD_NUMBER: _ClassVar[int]
    MAP_KEY_FIELD_NUMBER: _ClassVar[int]
    LIVE_FIELD_NUMBER: _ClassVar[int]
    PAGE_SIZE_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    job: str
    operator_uid: str
    state_name: str
    keys: _containers.RepeatedScalarFieldContainer[str]
    key_type: str
    map_key: str
    live: bool
    page_size: int
    page_token: str
    def __init__(self, job: _Optional[str] = ..., operator_uid: _Optional[str] = ..., state_name: _Optional[str] = ..., keys: _Optional[_Iterable[str]] = ..., key_type: _Optional[str] = ..., map_key: _Optional[str] = ..., live: _Optional[bool] = ..., page_size: _Optional[int] = ..., page_token: _Optional[str] = ...) -> None: ...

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
    __slots__ = ("key", "found", "value")
    KEY_FIELD_NUMBER: _ClassVar[int]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    key: str
    found: bool
    value: _struct_pb2.Value
    def __init__(self, key: _Optional[str] = ..., found: _Optional[bool] = ..., value: _Optional[_Union[_struct_pb2.Value, _Mapping]] = ...) -> None: ...

class DescribeSnapshotRequest(_message.Message):
    __slots__ = ("path",)
    PATH_FIELD_NUMBER: _ClassVar[int]
    path: str
    def __init__(self, path: _Optional[str] = ...) -> None: ...

class DescribeSnapshotResponse(_message.Message):
    __slots__ = ("snapshot",)
    SNAPSHOT_FIELD_NUMBER: _ClassVar[int]
    snapshot: SnapshotDescription
    def __init__(self, snapshot: _Optional[_Union[SnapshotDescription, _Mapping]] = ...) -> None: ...

class SnapshotDescription(_message.Message):
    __slots__ = ("path", "kind", "holdfast_version", "job_id", "job_name", "checkpoint_id", "timestamp_ms", "operators", "files", "file_bytes", "inline_bytes", "sinks", "key_types")
    PATH_FIELD_NUMBER: _ClassVar[int]
    KIND_FIELD_NUMBER: _ClassVar[int]
    HOLDFAST_VERSION_FIELD_NUMBER: _ClassVar[int]
    JOB_ID_FIELD_NUMBER: _ClassVar[int]
    JOB_NAME_FIELD_NUMBER: _ClassVar[int]
    CHECKPOINT_ID_FIELD_NUMBER: _ClassVar[int]
    TIMESTAMP_MS_FIELD_NUMBER: _ClassVar[int]
    OPERATORS_FIELD_NUMBER: _ClassVar[int]
    FILES_FIELD_NUMBER: _ClassVar[int]
    FILE_BYTES_FIELD_NUMBER: _ClassVar[int]
    INLINE_BYTES_FIELD_NUMBER: _ClassVar[int]
    SINKS_FIELD_NUMBER: _ClassVar[int]
    KEY_TYPES_FIELD_NUMBER: _ClassVar[int]
    path: str
    kind: _metadata_pb2.SnapshotKind
    holdfast_version: str
    job_id: str
    job_name: str
    checkpoint_id: int
    timestamp_ms: int
    operators: _containers.RepeatedCompositeFieldContainer[SnapshotOperatorDescription]
    files: int
    file_bytes: int
    inline_bytes: int
    sinks: _containers.RepeatedCompositeFieldContainer[_job_pb2.SinkDescription]
    key_types: _containers.RepeatedCompositeFieldContainer[_job_pb2.KeyType]
    def __init__(self, path: _Optional[str] = ..., kind: _Optional[_Union[_metadata_pb2.SnapshotKind, str]] = ..., holdfast_version: _Optional[str] = ..., job_id: _Optional[str] = ..., job_name: _Optional[str] = ..., checkpoint_id: _Optional[int] = ..., timestamp_ms: _Optional[int] = ..., operators: _Optional[_Iterable[_Union[SnapshotOperatorDescription, _Mapping]]] = ..., files: _Optional[int] = ..., file_bytes: _Optional[int] = ..., inline_bytes: _Optional[int] = ..., sinks: _Optional[_Iterable[_Union[_job_pb2.SinkDescription, _Mapping]]] = ..., key_types: _Optional[_Iterable[_Union[_job_pb2.KeyType, _Mapping]]] = ...) -> None: ...

class SnapshotOperatorDescription(_message.Message):
    __slots__ = ("operator", "positions", "subtasks", "states", "operator_states")
    OPERATOR_FIELD_NUMBER: _ClassVar[int]
    POSITIONS_FIELD_NUMBER: _ClassVar[int]
    SUBTASKS_FIELD_NUMBER: _ClassVar[int]
    STATES_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_STATES_FIELD_NUMBER: _ClassVar[int]
    operator: _job_pb2.Operator
    positions: _containers.RepeatedCompositeFieldContainer[_job_pb2.Position]
    subtasks: _containers.RepeatedCompositeFieldContainer[SnapshotSubtaskDescription]
    states: _containers.RepeatedCompositeFieldContainer[SnapshotStateDescription]
    operator_states: _containers.RepeatedCompositeFieldContainer[SnapshotOperatorStateDescription]
    def __init__(self, operator: _Optional[_Union[_job_pb2.Operator, _Mapping]] = ..., positions: _Optional[_Iterable[_Union[_job_pb2.Position, _Mapping]]] = ..., subtasks: _Optional[_Iterable[_Union[SnapshotSubtaskDescription, _Mapping]]] = ..., states: _Optional[_Iterable[_Union[SnapshotStateDescription, _Mapping]]] = ..., operator_states: _Optional[_Iterable[_Union[SnapshotOperatorStateDescription, _Mapping]]] = ...) -> None: ...

class SnapshotSubtaskDescription(_message.Message):
    __slots__ = ("index", "key_group_start", "key_group_end", "formats", "files", "file_bytes", "shared_bytes", "inline_bytes")
    INDEX_FIELD_NUMBER: _ClassVar[int]
    KEY_GROUP_START_FIELD_NUMBER: _ClassVar[int]
    KEY_GROUP_END_FIELD_NUMBER: _ClassVar[int]
    FORMATS_FIELD_NUMBER: _ClassVar[int]
    FILES_FIELD_NUMBER: _ClassVar[int]
    FILE_BYTES_FIELD_NUMBER: _ClassVar[int]
    SHARED_BYTES_FIELD_NUMBER: _ClassVar[int]
    INLINE_BYTES_FIELD_NUMBER: _ClassVar[int]
    index: int
    key_group_start: int
    key_group_end: int
    formats: _containers.RepeatedScalarFieldContainer[str]
    files: int
    file_bytes: int
    shared_bytes: int
    inline_bytes: int
    def __init__(self, index: _Optional[int] = ..., key_group_start: _Optional[int] = ..., key_group_end: _Optional[int] = ..., formats: _Optional[_Iterable[str]] = ..., files: _Optional[int] = ..., file_bytes: _Optional[int] = ..., shared_bytes: _Optional[int] = ..., inline_bytes: _Optional[int] = ...) -> None: ...

class SnapshotStateDescription(_message.Message):
    __slots__ = ("state", "entries", "bytes")
    STATE_FIELD_NUMBER: _ClassVar[int]
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    BYTES_FIELD_NUMBER: _ClassVar[int]
    state: _job_pb2.StateDescriptor
    entries: int
    bytes: int
    def __init__(self, state: _Optional[_Union[_job_pb2.StateDescriptor, _Mapping]] = ..., entries: _Optional[int] = ..., bytes: _Optional[int] = ...) -> None: ...

class SnapshotOperatorStateDescription(_message.Message):
    __slots__ = ("state", "entries", "bytes")
    STATE_FIELD_NUMBER: _ClassVar[int]
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    BYTES_FIELD_NUMBER: _ClassVar[int]
    state: _job_pb2.OperatorStateDescriptor
    entries: int
    bytes: int
    def __init__(self, state: _Optional[_Union[_job_pb2.OperatorStateDescriptor, _Mapping]] = ..., entries: _Optional[int] = ..., bytes: _Optional[int] = ...) -> None: ...

class ReadSnapshotRequest(_message.Message):
    __slots__ = ("path", "operator_uid", "state_name", "keys", "keys_only", "in_parts", "declared", "declared_operator")
    PATH_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_UID_FIELD_NUMBER: _ClassVar[int]
    STATE_NAME_FIELD_NUMBER: _ClassVar[int]
    KEYS_FIELD_NUMBER: _ClassVar[int]
    KEYS_ONLY_FIELD_NUMBER: _ClassVar[int]
    IN_PARTS_FIELD_NUMBER: _ClassVar[int]
    DECLARED_FIELD_NUMBER: _ClassVar[int]
    DECLARED_OPERATOR_FIELD_NUMBER: _ClassVar[int]
    path: str
    operator_uid: str
    state_name: str
    keys: _containers.RepeatedScalarFieldContainer[bytes]
    keys_only: bool
    in_parts: bool
    declared: _job_pb2.StateDescriptor
    declared_operator: _job_pb2.OperatorStateDescriptor
    def __init__(self, path: _Optional[str] = ..., operator_uid: _Optional[str] = ..., state_name: _Optional[str] = ..., keys: _Optional[_Iterable[bytes]] = ..., keys_only: _Optional[bool] = ..., in_parts: _Optional[bool] = ..., declared: _Optional[_Union[_job_pb2.StateDescriptor, _Mapping]] = ..., declared_operator: _Optional[_Union[_job_pb2.OperatorStateDescriptor, _Mapping]] = ...) -> None: ...

class ReadSnapshotResponse(_message.Message):
    __slots__ = ("state_descriptor", "entries", "operator_state")
    STATE_DESCRIPTOR_FIELD_NUMBER: _ClassVar[int]
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_STATE_FIELD_NUMBER: _ClassVar[int]
    state_descriptor: _job_pb2.StateDescriptor
    entries: _containers.RepeatedCompositeFieldContainer[StateEntry]
    operator_state: _job_pb2.OperatorStateDescriptor
    def __init__(self, state_descriptor: _Optional[_Union[_job_pb2.StateDescriptor, _Mapping]] = ..., entries: _Optional[_Iterable[_Union[StateEntry, _Mapping]]] = ..., operator_state: _Optional[_Union[_job_pb2.OperatorStateDescriptor, _Mapping]] = ...) -> None: ...

class VerifySnapshotRequest(_message.Message):
    __slots__ = ("path",)
    PATH_FIELD_NUMBER: _ClassVar[int]
    path: str
    def __init__(self, path: _Optional[str] = ...) -> None: ...

class VerifySnapshotResponse(_message.Message):
    __slots__ = ("problem", "verified")
    PROBLEM_FIELD_NUMBER: _ClassVar[int]
    VERIFIED_FIELD_NUMBER: _ClassVar[int]
    problem: SnapshotProblem
    verified: SnapshotVerified
    def __init__(self, problem: _Optional[_Union[SnapshotProblem, _Mapping]] = ..., verified: _Optional[_Union[SnapshotVerified, _Mapping]] = ...) -> None: ...

class SnapshotProblem(_message.Message):
    __slots__ = ("path", "fault", "detail", "operator_uid", "subtask_index")
    PATH_FIELD_NUMBER: _ClassVar[int]
    FAULT_FIELD_NUMBER: _ClassVar[int]
    DETAIL_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_UID_FIELD_NUMBER: _ClassVar[int]
    SUBTASK_INDEX_FIELD_NUMBER: _ClassVar[int]
    path: str
    fault: SnapshotFault
    detail: str
    operator_uid: str
    subtask_index: int
    def __init__(self, path: _Optional[str] = ..., fault: _Optional[_Union[SnapshotFault, str]] = ..., detail: _Optional[str] = ..., operator_uid: _Optional[str] = ..., subtask_index: _Optional[int] = ...) -> None: ...

class SnapshotVerified(_message.Message):
    __slots__ = ("files", "bytes", "problems")
    FILES_FIELD_NUMBER: _ClassVar[int]
    BYTES_FIELD_NUMBER: _ClassVar[int]
    PROBLEMS_FIELD_NUMBER: _ClassVar[int]
    files: int
    bytes: int
    problems: int
    def __init__(self, files: _Optional[int] = ..., bytes: _Optional[int] = ..., problems: _Optional[int] = ...) -> None: ...

class WriteSnapshotRequest(_message.Message):
    __slots__ = ("begin", "operator", "entries")
    BEGIN_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_FIELD_NUMBER: _ClassVar[int]
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    begin: BeginSnapshot
    operator: OperatorChange
    entries: EntriesOfState
    def __init__(self, begin: _Optional[_Union[BeginSnapshot, _Mapping]] = ..., operator: _Optional[_Union[OperatorChange, _Mapping]] = ..., entries: _Optional[_Union[EntriesOfState, _Mapping]] = ...) -> None: ...

class BeginSnapshot(_message.Message):
    __slots__ = ("directory", "base", "job_name")
    DIRECTORY_FIELD_NUMBER: _ClassVar[int]
    BASE_FIELD_NUMBER: _ClassVar[int]
    JOB_NAME_FIELD_NUMBER: _ClassVar[int]
    directory: str
    base: str
    job_name: str
    def __init__(self, directory: _Optional[str] = ..., base: _Optional[str] = ..., job_name: _Optional[str] = ...) -> None: ...

class OperatorChange(_message.Message):
    __slots__ = ("operator_uid", "removed", "states", "operator_states", "removed_states", "positions", "max_parallelism", "key_type")
    OPERATOR_UID_FIELD_NUMBER: _ClassVar[int]
    REMOVED_FIELD_NUMBER: _ClassVar[int]
    STATES_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_STATES_FIELD_NUMBER: _ClassVar[int]
    REMOVED_STATES_FIELD_NUMBER: _ClassVar[int]
    POSITIONS_FIELD_NUMBER: _ClassVar[int]
    MAX_PARALLELISM_FIELD_NUMBER: _ClassVar[int]
    KEY_TYPE_FIELD_NUMBER: _ClassVar[int]
    operator_uid: str
    removed: bool
    states: _containers.RepeatedCompositeFieldContainer[_job_pb2.StateDescriptor]
    operator_states: _containers.RepeatedCompositeFieldContainer[_job_pb2.OperatorStateDescriptor]
    removed_states: _containers.RepeatedScalarFieldContainer[str]
    positions: _containers.RepeatedCompositeFieldContainer[_job_pb2.Position]
    max_parallelism: int
    key_type: str
    def __init__(self, operator_uid: _Optional[str] = ..., removed: _Optional[bool] = ..., states: _Optional[_Iterable[_Union[_job_pb2.StateDescriptor, _Mapping]]] = ..., operator_states: _Optional[_Iterable[_Union[_job_pb2.OperatorStateDescriptor, _Mapping]]] = ..., removed_states: _Optional[_Iterable[str]] = ..., positions: _Optional[_Iterable[_Union[_job_pb2.Position, _Mapping]]] = ..., max_parallelism: _Optional[int] = ..., key_type: _Optional[str] = ...) -> None: ...

class EntriesOfState(_message.Message):
    __slots__ = ("operator_uid", "state_name", "entries")
    OPERATOR_UID_FIELD_NUMBER: _ClassVar[int]
    STATE_NAME_FIELD_NUMBER: _ClassVar[int]
    ENTRIES_FIELD_NUMBER: _ClassVar[int]
    operator_uid: str
    state_name: str
    entries: _containers.RepeatedCompositeFieldContainer[StateEntry]
    def __init__(self, operator_uid: _Optional[str] = ..., state_name: _Optional[str] = ..., entries: _Optional[_Iterable[_Union[StateEntry, _Mapping]]] = ...) -> None: ...

class WriteSnapshotResponse(_message.Message):
    __slots__ = ("path",)
    PATH_FIELD_NUMBER: _ClassVar[int]
    path: str
    def __init__(self, path: _Optional[str] = ...) -> None: ...
