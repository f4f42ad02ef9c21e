from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor

class Resource(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = ()
    RESOURCE_UNSPECIFIED: _ClassVar[Resource]
    RESOURCE_LOG_BYTES: _ClassVar[Resource]
    RESOURCE_STORAGE_BYTES: _ClassVar[Resource]
    RESOURCE_SUBTASKS: _ClassVar[Resource]
    RESOURCE_NODE_MEMORY: _ClassVar[Resource]
RESOURCE_UNSPECIFIED: Resource
RESOURCE_LOG_BYTES: Resource
RESOURCE_STORAGE_BYTES: Resource
RESOURCE_SUBTASKS: Resource
RESOURCE_NODE_MEMORY: Resource

class Quota(_message.Message):
    __slots__ = ("subject", "log_bytes", "storage_bytes", "subtasks")
    SUBJECT_FIELD_NUMBER: _ClassVar[int]
    LOG_BYTES_FIELD_NUMBER: _ClassVar[int]
    STORAGE_BYTES_FIELD_NUMBER: _ClassVar[int]
    SUBTASKS_FIELD_NUMBER: _ClassVar[int]
    subject: str
    log_bytes: int
    storage_bytes: int
    subtasks: int
    def __init__(self, subject: _Optional[str] = ..., log_bytes: _Optional[int] = ..., storage_bytes: _Optional[int] = ..., subtasks: _Optional[int] = ...) -> None: ...

class Usage(_message.Message):
    __slots__ = ("subject", "resource", "used", "limit")
    SUBJECT_FIELD_NUMBER: _ClassVar[int]
    RESOURCE_FIELD_NUMBER: _ClassVar[int]
    USED_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    subject: str
    resource: Resource
    used: int
    limit: int
    def __init__(self, subject: _Optional[str] = ..., resource: _Optional[_Union[Resource, str]] = ..., used: _Optional[int] = ..., limit: _Optional[int] = ...) -> None: ...
