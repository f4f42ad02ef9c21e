from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class ErrorReason(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    ERROR_REASON_UNSPECIFIED: _ClassVar[ErrorReason]
    ERROR_REASON_NO_LEADER: _ClassVar[ErrorReason]
    ERROR_REASON_PROPOSAL_TIMEOUT: _ClassVar[ErrorReason]
    ERROR_REASON_FENCED: _ClassVar[ErrorReason]
    ERROR_REASON_CHECKPOINT_DECIDED: _ClassVar[ErrorReason]
    ERROR_REASON_PROTOCOL_VIOLATION: _ClassVar[ErrorReason]
    ERROR_REASON_STATE_TOO_LARGE: _ClassVar[ErrorReason]
    ERROR_REASON_VALUE_TOO_LARGE: _ClassVar[ErrorReason]
    ERROR_REASON_OVERLOADED: _ClassVar[ErrorReason]
    ERROR_REASON_STATE_INCOMPATIBLE: _ClassVar[ErrorReason]
    ERROR_REASON_OFFSET_OUT_OF_RANGE: _ClassVar[ErrorReason]
    ERROR_REASON_STATE_LOST: _ClassVar[ErrorReason]
    ERROR_REASON_VERSION_NOT_SUPPORTED: _ClassVar[ErrorReason]
    ERROR_REASON_JOB_NOT_FOUND: _ClassVar[ErrorReason]
    ERROR_REASON_JOB_TERMINATED: _ClassVar[ErrorReason]
    ERROR_REASON_JOB_SPEC_DIFFERS: _ClassVar[ErrorReason]
    ERROR_REASON_INVALID_JOB_SPEC: _ClassVar[ErrorReason]
    ERROR_REASON_INVALID_REQUEST: _ClassVar[ErrorReason]
    ERROR_REASON_JOB_STATE: _ClassVar[ErrorReason]
    ERROR_REASON_OPERATION_NOT_FOUND: _ClassVar[ErrorReason]
    ERROR_REASON_STATE_NOT_FOUND: _ClassVar[ErrorReason]
    ERROR_REASON_CHECKPOINT_PENDING: _ClassVar[ErrorReason]
    ERROR_REASON_SEQ_GAP: _ClassVar[ErrorReason]
    ERROR_REASON_ATTEMPT_REFUSED: _ClassVar[ErrorReason]
    ERROR_REASON_USER_CODE: _ClassVar[ErrorReason]
    ERROR_REASON_EXTERNAL: _ClassVar[ErrorReason]
    ERROR_REASON_INTERNAL: _ClassVar[ErrorReason]
    ERROR_REASON_CHECKPOINTS_DISABLED: _ClassVar[ErrorReason]
    ERROR_REASON_SOURCE_NOT_FOUND: _ClassVar[ErrorReason]
    ERROR_REASON_COMMAND_TOO_LARGE: _ClassVar[ErrorReason]
    ERROR_REASON_OPERATOR_LOST: _ClassVar[ErrorReason]
    ERROR_REASON_CHECKPOINT_FAILED: _ClassVar[ErrorReason]
    ERROR_REASON_CHECKPOINT_NOT_FOUND: _ClassVar[ErrorReason]
    ERROR_REASON_METHOD_NOT_FOUND: _ClassVar[ErrorReason]
    ERROR_REASON_RESTORE_FAILED: _ClassVar[ErrorReason]
    ERROR_REASON_NON_RESTORED_STATE: _ClassVar[ErrorReason]
    ERROR_REASON_STORAGE_UNAVAILABLE: _ClassVar[ErrorReason]
    ERROR_REASON_PATH_NOT_ALLOWED: _ClassVar[ErrorReason]
    ERROR_REASON_SAVEPOINT_FAILED: _ClassVar[ErrorReason]
    ERROR_REASON_SINK_MARKER_LOST: _ClassVar[ErrorReason]
    ERROR_REASON_SUPERSEDED: _ClassVar[ErrorReason]
    ERROR_REASON_JOB_LOCKED: _ClassVar[ErrorReason]
    ERROR_REASON_TOO_MANY_FAILED_RECORDS: _ClassVar[ErrorReason]
    ERROR_REASON_RECORD_ENDS_ATTEMPTS: _ClassVar[ErrorReason]
    ERROR_REASON_NOT_ENOUGH_SLOTS: _ClassVar[ErrorReason]
    ERROR_REASON_NOT_A_MEMBER: _ClassVar[ErrorReason]
    ERROR_REASON_NODE_NOT_FOUND: _ClassVar[ErrorReason]
    ERROR_REASON_NODE_UNREACHABLE: _ClassVar[ErrorReason]
    ERROR_REASON_NODE_NOT_ADDABLE: _ClassVar[ErrorReason]
    ERROR_REASON_QUORUM_AT_RISK: _ClassVar[ErrorReason]
    ERROR_REASON_MEMBERSHIP_CHANGE_FAILED: _ClassVar[ErrorReason]
    ERROR_REASON_UNAUTHENTICATED: _ClassVar[ErrorReason]
    ERROR_REASON_PERMISSION_DENIED: _ClassVar[ErrorReason]
    ERROR_REASON_RULES_CHANGED: _ClassVar[ErrorReason]
    ERROR_REASON_ISSUER_UNAVAILABLE: _ClassVar[ErrorReason]
    ERROR_REASON_QUOTA_EXCEEDED: _ClassVar[ErrorReason]
    ERROR_REASON_HOSTS_KEEP_DYING: _ClassVar[ErrorReason]

class Outcome(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    OUTCOME_UNSPECIFIED: _ClassVar[Outcome]
    OUTCOME_NOT_APPLIED: _ClassVar[Outcome]
    OUTCOME_UNKNOWN: _ClassVar[Outcome]
    OUTCOME_FINAL: _ClassVar[Outcome]
ERROR_REASON_UNSPECIFIED: ErrorReason
ERROR_REASON_NO_LEADER: ErrorReason
ERROR_REASON_PROPOSAL_TIMEOUT: ErrorReason
ERROR_REASON_FENCED: ErrorReason
ERROR_REASON_CHECKPOINT_DECIDED: ErrorReason
ERROR_REASON_PROTOCOL_VIOLATION: ErrorReason
ERROR_REASON_STATE_TOO_LARGE: ErrorReason
ERROR_REASON_VALUE_TOO_LARGE: ErrorReason
ERROR_REASON_OVERLOADED: ErrorReason
ERROR_REASON_STATE_INCOMPATIBLE: ErrorReason
ERROR_REASON_OFFSET_OUT_OF_RANGE: ErrorReason
ERROR_REASON_STATE_LOST: ErrorReason
ERROR_REASON_VERSION_NOT_SUPPORTED: ErrorReason
ERROR_REASON_JOB_NOT_FOUND: ErrorReason
ERROR_REASON_JOB_TERMINATED: ErrorReason
ERROR_REASON_JOB_SPEC_DIFFERS: ErrorReason
ERROR_REASON_INVALID_JOB_SPEC: ErrorReason
ERROR_REASON_INVALID_REQUEST: ErrorReason
ERROR_REASON_JOB_STATE: ErrorReason
ERROR_REASON_OPERATION_NOT_FOUND: ErrorReason
ERROR_REASON_STATE_NOT_FOUND: ErrorReason
ERROR_REASON_CHECKPOINT_PENDING: ErrorReason
ERROR_REASON_SEQ_GAP: ErrorReason
ERROR_REASON_ATTEMPT_REFUSED: ErrorReason
ERROR_REASON_USER_CODE: ErrorReason
ERROR_REASON_EXTERNAL: ErrorReason
ERROR_REASON_INTERNAL: ErrorReason
ERROR_REASON_CHECKPOINTS_DISABLED: ErrorReason
ERROR_REASON_SOURCE_NOT_FOUND: ErrorReason
ERROR_REASON_COMMAND_TOO_LARGE: ErrorReason
ERROR_REASON_OPERATOR_LOST: ErrorReason
ERROR_REASON_CHECKPOINT_FAILED: ErrorReason
ERROR_REASON_CHECKPOINT_NOT_FOUND: ErrorReason
ERROR_REASON_METHOD_NOT_FOUND: ErrorReason
ERROR_REASON_RESTORE_FAILED: ErrorReason
ERROR_REASON_NON_RESTORED_STATE: ErrorReason
ERROR_REASON_STORAGE_UNAVAILABLE: ErrorReason
ERROR_REASON_PATH_NOT_ALLOWED: ErrorReason
ERROR_REASON_SAVEPOINT_FAILED: ErrorReason
ERROR_REASON_SINK_MARKER_LOST: ErrorReason
ERROR_REASON_SUPERSEDED: ErrorReason
ERROR_REASON_JOB_LOCKED: ErrorReason
ERROR_REASON_TOO_MANY_FAILED_RECORDS: ErrorReason
ERROR_REASON_RECORD_ENDS_ATTEMPTS: ErrorReason
ERROR_REASON_NOT_ENOUGH_SLOTS: ErrorReason
ERROR_REASON_NOT_A_MEMBER: ErrorReason
ERROR_REASON_NODE_NOT_FOUND: ErrorReason
ERROR_REASON_NODE_UNREACHABLE: ErrorReason
ERROR_REASON_NODE_NOT_ADDABLE: ErrorReason
ERROR_REASON_QUORUM_AT_RISK: ErrorReason
ERROR_REASON_MEMBERSHIP_CHANGE_FAILED: ErrorReason
ERROR_REASON_UNAUTHENTICATED: ErrorReason
ERROR_REASON_PERMISSION_DENIED: ErrorReason
ERROR_REASON_RULES_CHANGED: ErrorReason
ERROR_REASON_ISSUER_UNAVAILABLE: ErrorReason
ERROR_REASON_QUOTA_EXCEEDED: ErrorReason
ERROR_REASON_HOSTS_KEEP_DYING: ErrorReason
OUTCOME_UNSPECIFIED: Outcome
OUTCOME_NOT_APPLIED: Outcome
OUTCOME_UNKNOWN: Outcome
OUTCOME_FINAL: Outcome

class Error(_message.Message):
    __slots__ = ("reason", "message", "metadata", "outcome")
    class MetadataEntry(_message.Message):
        __slots__ = ("key", "value")
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    REASON_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    METADATA_FIELD_NUMBER: _ClassVar[int]
    OUTCOME_FIELD_NUMBER: _ClassVar[int]
    reason: ErrorReason
    message: str
    metadata: _containers.ScalarMap[str, str]
    outcome: Outcome
    def __init__(self, reason: _Optional[_Union[ErrorReason, str]] = ..., message: _Optional[str] = ..., metadata: _Optional[_Mapping[str, str]] = ..., outcome: _Optional[_Union[Outcome, str]] = ...) -> None: ...
