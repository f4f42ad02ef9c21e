# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Rule T8: a source falls silent and delivers again, while watermarks and output are on their way between its client and its node.

The receivers get everything in the order in which the node forwards it, so the last watermark that it has forwarded stands for them.
"""
from typing import Iterator, NamedTuple, Optional

from search import Violation

RECORDS, WATERMARKS = 2, 3


class State(NamedTuple):
    records: int = 0          # emitted by the client
    watermarks: int = 0       # idle ones, sent by the node
    to_client: bool = False   # one of them is on its way there
    to_node: tuple[str, ...] = ()
    under_way: bool = False   # the node waits for one to be passed on
    woken: bool = False       # the node has ended the silence since it sent the last one
    delivered: bool = False   # it has forwarded a record since then
    idle: bool = False        # in the eyes of the receivers


class Idleness:
    checks = ('forwards_all',)
    stuck = {'forwards_all': 'a record or a watermark is never forwarded'}

    def __init__(self, mutation: Optional[str]) -> None:
        self.mutation = mutation

    def initial(self) -> State:
        return State()

    def succ(self, s: State) -> Iterator[tuple[str, bool, State]]:
        if s.watermarks < WATERMARKS and not s.under_way:
            yield 'the node sends an idle watermark', True, s._replace(
                watermarks=s.watermarks + 1, to_client=True, under_way=True, woken=False, delivered=False)
        if s.records < RECORDS:
            yield 'the client emits a record that is on time', True, s._replace(records=s.records + 1, to_node=s.to_node + ('record',))
        if s.to_client:
            yield 'the client fires a timer', True, s._replace(to_client=False, to_node=s.to_node + ('timer', 'watermark'))
        if s.to_node:
            yield f'the node forwards the {s.to_node[0]}', True, self.forward(s._replace(to_node=s.to_node[1:]), s.to_node[0])

    def forward(self, s: State, message: str) -> State:
        if message == 'watermark':
            s = s._replace(under_way=False, idle=not s.woken or self.mutation == 'outdated_idleness')
            if not s.idle and not s.delivered:
                raise Violation('a silent source holds time back')
        elif self.wakes(s, message):
            s = s._replace(woken=True, idle=False)
        s = s._replace(delivered=s.delivered or message == 'record')
        if s.idle and s.delivered:
            raise Violation('the receivers ignore the time of a source that delivers records')
        return s

    def wakes(self, s: State, output: str) -> bool:
        if self.mutation == 'no_wake_under_way':
            return not s.under_way
        return output == 'record' or self.mutation == 'timers_wake'

    def forwards_all(self, s: State) -> bool:
        return s.records == RECORDS and not s.to_node and not s.under_way

    def judged(self, s: State, name: str) -> bool:
        return True
