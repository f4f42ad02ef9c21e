from . import quota_pb2 as _quota_pb2
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from collections.abc import Iterable as _Iterable, Mapping as _Mapping
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class Membership(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    MEMBERSHIP_UNSPECIFIED: _ClassVar[Membership]
    MEMBERSHIP_MEMBER: _ClassVar[Membership]
    MEMBERSHIP_WAITING: _ClassVar[Membership]
    MEMBERSHIP_REMOVED: _ClassVar[Membership]
MEMBERSHIP_UNSPECIFIED: Membership
MEMBERSHIP_MEMBER: Membership
MEMBERSHIP_WAITING: Membership
MEMBERSHIP_REMOVED: Membership

class ClusterServiceDescribeRequest(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class ClusterServiceDescribeResponse(_message.Message):
    __slots__ = ("cluster_id", "node_id", "leader_id", "term", "applied_index", "last_log_index", "snapshot_index", "members", "limits", "server_version", "commands_applied", "cluster_version", "metrics_address", "membership", "peer_address")
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    LEADER_ID_FIELD_NUMBER: _ClassVar[int]
    TERM_FIELD_NUMBER: _ClassVar[int]
    APPLIED_INDEX_FIELD_NUMBER: _ClassVar[int]
    LAST_LOG_INDEX_FIELD_NUMBER: _ClassVar[int]
    SNAPSHOT_INDEX_FIELD_NUMBER: _ClassVar[int]
    MEMBERS_FIELD_NUMBER: _ClassVar[int]
    LIMITS_FIELD_NUMBER: _ClassVar[int]
    SERVER_VERSION_FIELD_NUMBER: _ClassVar[int]
    COMMANDS_APPLIED_FIELD_NUMBER: _ClassVar[int]
    CLUSTER_VERSION_FIELD_NUMBER: _ClassVar[int]
    METRICS_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    MEMBERSHIP_FIELD_NUMBER: _ClassVar[int]
    PEER_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    cluster_id: str
    node_id: str
    leader_id: str
    term: int
    applied_index: int
    last_log_index: int
    snapshot_index: int
    members: _containers.RepeatedCompositeFieldContainer[Member]
    limits: Limits
    server_version: str
    commands_applied: int
    cluster_version: int
    metrics_address: str
    membership: Membership
    peer_address: str
    def __init__(self, cluster_id: _Optional[str] = ..., node_id: _Optional[str] = ..., leader_id: _Optional[str] = ..., term: _Optional[int] = ..., applied_index: _Optional[int] = ..., last_log_index: _Optional[int] = ..., snapshot_index: _Optional[int] = ..., members: _Optional[_Iterable[_Union[Member, _Mapping]]] = ..., limits: _Optional[_Union[Limits, _Mapping]] = ..., server_version: _Optional[str] = ..., commands_applied: _Optional[int] = ..., cluster_version: _Optional[int] = ..., metrics_address: _Optional[str] = ..., membership: _Optional[_Union[Membership, str]] = ..., peer_address: _Optional[str] = ...) -> None: ...

class Member(_message.Message):
    __slots__ = ("node_id", "name", "peer_address", "client_address", "voter", "leader", "version", "min_cluster_version", "max_cluster_version", "agent", "silent_ms", "problems")
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    PEER_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    CLIENT_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    VOTER_FIELD_NUMBER: _ClassVar[int]
    LEADER_FIELD_NUMBER: _ClassVar[int]
    VERSION_FIELD_NUMBER: _ClassVar[int]
    MIN_CLUSTER_VERSION_FIELD_NUMBER: _ClassVar[int]
    MAX_CLUSTER_VERSION_FIELD_NUMBER: _ClassVar[int]
    AGENT_FIELD_NUMBER: _ClassVar[int]
    SILENT_MS_FIELD_NUMBER: _ClassVar[int]
    PROBLEMS_FIELD_NUMBER: _ClassVar[int]
    node_id: str
    name: str
    peer_address: str
    client_address: str
    voter: bool
    leader: bool
    version: str
    min_cluster_version: int
    max_cluster_version: int
    agent: bool
    silent_ms: int
    problems: _containers.RepeatedCompositeFieldContainer[NodeProblem]
    def __init__(self, node_id: _Optional[str] = ..., name: _Optional[str] = ..., peer_address: _Optional[str] = ..., client_address: _Optional[str] = ..., voter: _Optional[bool] = ..., leader: _Optional[bool] = ..., version: _Optional[str] = ..., min_cluster_version: _Optional[int] = ..., max_cluster_version: _Optional[int] = ..., agent: _Optional[bool] = ..., silent_ms: _Optional[int] = ..., problems: _Optional[_Iterable[_Union[NodeProblem, _Mapping]]] = ...) -> None: ...

class NodeProblem(_message.Message):
    __slots__ = ("resource", "message", "remedy", "warning")
    RESOURCE_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    REMEDY_FIELD_NUMBER: _ClassVar[int]
    WARNING_FIELD_NUMBER: _ClassVar[int]
    resource: str
    message: str
    remedy: str
    warning: bool
    def __init__(self, resource: _Optional[str] = ..., message: _Optional[str] = ..., remedy: _Optional[str] = ..., warning: _Optional[bool] = ...) -> None: ...

class Limits(_message.Message):
    __slots__ = ("message_bytes", "key_bytes", "value_bytes", "flush_bytes", "flushes_in_flight", "flush_bytes_in_flight", "get_keys", "operator_state_bytes", "outputs_in_flight")
    MESSAGE_BYTES_FIELD_NUMBER: _ClassVar[int]
    KEY_BYTES_FIELD_NUMBER: _ClassVar[int]
    VALUE_BYTES_FIELD_NUMBER: _ClassVar[int]
    FLUSH_BYTES_FIELD_NUMBER: _ClassVar[int]
    FLUSHES_IN_FLIGHT_FIELD_NUMBER: _ClassVar[int]
    FLUSH_BYTES_IN_FLIGHT_FIELD_NUMBER: _ClassVar[int]
    GET_KEYS_FIELD_NUMBER: _ClassVar[int]
    OPERATOR_STATE_BYTES_FIELD_NUMBER: _ClassVar[int]
    OUTPUTS_IN_FLIGHT_FIELD_NUMBER: _ClassVar[int]
    message_bytes: int
    key_bytes: int
    value_bytes: int
    flush_bytes: int
    flushes_in_flight: int
    flush_bytes_in_flight: int
    get_keys: int
    operator_state_bytes: int
    outputs_in_flight: int
    def __init__(self, message_bytes: _Optional[int] = ..., key_bytes: _Optional[int] = ..., value_bytes: _Optional[int] = ..., flush_bytes: _Optional[int] = ..., flushes_in_flight: _Optional[int] = ..., flush_bytes_in_flight: _Optional[int] = ..., get_keys: _Optional[int] = ..., operator_state_bytes: _Optional[int] = ..., outputs_in_flight: _Optional[int] = ...) -> None: ...

class VerifyReplicasRequest(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class VerifyReplicasResponse(_message.Message):
    __slots__ = ("index", "equal", "replicas")
    INDEX_FIELD_NUMBER: _ClassVar[int]
    EQUAL_FIELD_NUMBER: _ClassVar[int]
    REPLICAS_FIELD_NUMBER: _ClassVar[int]
    index: int
    equal: bool
    replicas: _containers.RepeatedCompositeFieldContainer[ReplicaHash]
    def __init__(self, index: _Optional[int] = ..., equal: _Optional[bool] = ..., replicas: _Optional[_Iterable[_Union[ReplicaHash, _Mapping]]] = ...) -> None: ...

class ReplicaHash(_message.Message):
    __slots__ = ("node_id", "name", "reachable", "hash", "restored_snapshot_index", "error")
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    REACHABLE_FIELD_NUMBER: _ClassVar[int]
    HASH_FIELD_NUMBER: _ClassVar[int]
    RESTORED_SNAPSHOT_INDEX_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    node_id: str
    name: str
    reachable: bool
    hash: str
    restored_snapshot_index: int
    error: str
    def __init__(self, node_id: _Optional[str] = ..., name: _Optional[str] = ..., reachable: _Optional[bool] = ..., hash: _Optional[str] = ..., restored_snapshot_index: _Optional[int] = ..., error: _Optional[str] = ...) -> None: ...

class AddNodeRequest(_message.Message):
    __slots__ = ("peer_address", "node_id")
    PEER_ADDRESS_FIELD_NUMBER: _ClassVar[int]
    NODE_ID_FIELD_NUMBER: _ClassVar[int]
    peer_address: str
    node_id: str
    def __init__(self, peer_address: _Optional[str] = ..., node_id: _Optional[str] = ...) -> None: ...

class AddNodeResponse(_message.Message):
    __slots__ = ("member",)
    MEMBER_FIELD_NUMBER: _ClassVar[int]
    member: Member
    def __init__(self, member: _Optional[_Union[Member, _Mapping]] = ...) -> None: ...

class RemoveNodeRequest(_message.Message):
    __slots__ = ("node", "force")
    NODE_FIELD_NUMBER: _ClassVar[int]
    FORCE_FIELD_NUMBER: _ClassVar[int]
    node: str
    force: bool
    def __init__(self, node: _Optional[str] = ..., force: _Optional[bool] = ...) -> None: ...

class RemoveNodeResponse(_message.Message):
    __slots__ = ("member",)
    MEMBER_FIELD_NUMBER: _ClassVar[int]
    member: Member
    def __init__(self, member: _Optional[_Union[Member, _Mapping]] = ...) -> None: ...

class TransferLeadershipRequest(_message.Message):
    __slots__ = ("node",)
    NODE_FIELD_NUMBER: _ClassVar[int]
    node: str
    def __init__(self, node: _Optional[str] = ...) -> None: ...

class TransferLeadershipResponse(_message.Message):
    __slots__ = ("leader",)
    LEADER_FIELD_NUMBER: _ClassVar[int]
    leader: Member
    def __init__(self, leader: _Optional[_Union[Member, _Mapping]] = ...) -> None: ...

class SaveSnapshotRequest(_message.Message):
    __slots__ = ("stale",)
    STALE_FIELD_NUMBER: _ClassVar[int]
    stale: bool
    def __init__(self, stale: _Optional[bool] = ...) -> None: ...

class SaveSnapshotResponse(_message.Message):
    __slots__ = ("data", "total_bytes")
    DATA_FIELD_NUMBER: _ClassVar[int]
    TOTAL_BYTES_FIELD_NUMBER: _ClassVar[int]
    data: bytes
    total_bytes: int
    def __init__(self, data: _Optional[bytes] = ..., total_bytes: _Optional[int] = ...) -> None: ...

class RecoverClusterRequest(_message.Message):
    __slots__ = ("confirmation",)
    CONFIRMATION_FIELD_NUMBER: _ClassVar[int]
    confirmation: str
    def __init__(self, confirmation: _Optional[str] = ...) -> None: ...

class RecoverClusterResponse(_message.Message):
    __slots__ = ("cluster_id", "survivor", "last_log_term", "last_log_index", "lost", "answering", "jobs", "confirmation", "begun")
    CLUSTER_ID_FIELD_NUMBER: _ClassVar[int]
    SURVIVOR_FIELD_NUMBER: _ClassVar[int]
    LAST_LOG_TERM_FIELD_NUMBER: _ClassVar[int]
    LAST_LOG_INDEX_FIELD_NUMBER: _ClassVar[int]
    LOST_FIELD_NUMBER: _ClassVar[int]
    ANSWERING_FIELD_NUMBER: _ClassVar[int]
    JOBS_FIELD_NUMBER: _ClassVar[int]
    CONFIRMATION_FIELD_NUMBER: _ClassVar[int]
    BEGUN_FIELD_NUMBER: _ClassVar[int]
    cluster_id: str
    survivor: Member
    last_log_term: int
    last_log_index: int
    lost: _containers.RepeatedCompositeFieldContainer[Member]
    answering: _containers.RepeatedCompositeFieldContainer[Member]
    jobs: _containers.RepeatedCompositeFieldContainer[RecoveredJob]
    confirmation: str
    begun: bool
    def __init__(self, cluster_id: _Optional[str] = ..., survivor: _Optional[_Union[Member, _Mapping]] = ..., last_log_term: _Optional[int] = ..., last_log_index: _Optional[int] = ..., lost: _Optional[_Iterable[_Union[Member, _Mapping]]] = ..., answering: _Optional[_Iterable[_Union[Member, _Mapping]]] = ..., jobs: _Optional[_Iterable[_Union[RecoveredJob, _Mapping]]] = ..., confirmation: _Optional[str] = ..., begun: _Optional[bool] = ...) -> None: ...

class RecoveredJob(_message.Message):
    __slots__ = ("job_id", "name", "checkpoint_id", "checkpoint_ms", "state_lost", "newer_checkpoint", "storage_error")
    JOB_ID_FIELD_NUMBER: _ClassVar[int]
    NAME_FIELD_NUMBER: _ClassVar[int]
    CHECKPOINT_ID_FIELD_NUMBER: _ClassVar[int]
    CHECKPOINT_MS_FIELD_NUMBER: _ClassVar[int]
    STATE_LOST_FIELD_NUMBER: _ClassVar[int]
    NEWER_CHECKPOINT_FIELD_NUMBER: _ClassVar[int]
    STORAGE_ERROR_FIELD_NUMBER: _ClassVar[int]
    job_id: str
    name: str
    checkpoint_id: int
    checkpoint_ms: int
    state_lost: bool
    newer_checkpoint: str
    storage_error: str
    def __init__(self, job_id: _Optional[str] = ..., name: _Optional[str] = ..., checkpoint_id: _Optional[int] = ..., checkpoint_ms: _Optional[int] = ..., state_lost: _Optional[bool] = ..., newer_checkpoint: _Optional[str] = ..., storage_error: _Optional[str] = ...) -> None: ...

class ListBackupsRequest(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class ListBackupsResponse(_message.Message):
    __slots__ = ("directory", "interval_ms", "next_ms", "problem", "backups")
    DIRECTORY_FIELD_NUMBER: _ClassVar[int]
    INTERVAL_MS_FIELD_NUMBER: _ClassVar[int]
    NEXT_MS_FIELD_NUMBER: _ClassVar[int]
    PROBLEM_FIELD_NUMBER: _ClassVar[int]
    BACKUPS_FIELD_NUMBER: _ClassVar[int]
    directory: str
    interval_ms: int
    next_ms: int
    problem: str
    backups: _containers.RepeatedCompositeFieldContainer[Backup]
    def __init__(self, directory: _Optional[str] = ..., interval_ms: _Optional[int] = ..., next_ms: _Optional[int] = ..., problem: _Optional[str] = ..., backups: _Optional[_Iterable[_Union[Backup, _Mapping]]] = ...) -> None: ...

class Backup(_message.Message):
    __slots__ = ("path", "time_ms", "bytes", "savepoints")
    PATH_FIELD_NUMBER: _ClassVar[int]
    TIME_MS_FIELD_NUMBER: _ClassVar[int]
    BYTES_FIELD_NUMBER: _ClassVar[int]
    SAVEPOINTS_FIELD_NUMBER: _ClassVar[int]
    path: str
    time_ms: int
    bytes: int
    savepoints: _containers.RepeatedCompositeFieldContainer[BackupSavepoint]
    def __init__(self, path: _Optional[str] = ..., time_ms: _Optional[int] = ..., bytes: _Optional[int] = ..., savepoints: _Optional[_Iterable[_Union[BackupSavepoint, _Mapping]]] = ...) -> None: ...

class BackupSavepoint(_message.Message):
    __slots__ = ("job", "path", "error")
    JOB_FIELD_NUMBER: _ClassVar[int]
    PATH_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    job: str
    path: str
    error: str
    def __init__(self, job: _Optional[str] = ..., path: _Optional[str] = ..., error: _Optional[str] = ...) -> None: ...

class ListQuotasRequest(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...

class ListQuotasResponse(_message.Message):
    __slots__ = ("quotas", "usage")
    QUOTAS_FIELD_NUMBER: _ClassVar[int]
    USAGE_FIELD_NUMBER: _ClassVar[int]
    quotas: _containers.RepeatedCompositeFieldContainer[_quota_pb2.Quota]
    usage: _containers.RepeatedCompositeFieldContainer[_quota_pb2.Usage]
    def __init__(self, quotas: _Optional[_Iterable[_Union[_quota_pb2.Quota, _Mapping]]] = ..., usage: _Optional[_Iterable[_Union[_quota_pb2.Usage, _Mapping]]] = ...) -> None: ...

class SetQuotaRequest(_message.Message):
    __slots__ = ("quota", "clear", "request_id")
    QUOTA_FIELD_NUMBER: _ClassVar[int]
    CLEAR_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    quota: _quota_pb2.Quota
    clear: bool
    request_id: str
    def __init__(self, quota: _Optional[_Union[_quota_pb2.Quota, _Mapping]] = ..., clear: _Optional[bool] = ..., request_id: _Optional[str] = ...) -> None: ...

class SetQuotaResponse(_message.Message):
    __slots__ = ()
    def __init__(self) -> None: ...
