"""The paths of withdrawals through a chain."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from typing import TYPE_CHECKING

from holdfast.engine.records.stamps import Withdrawal

from .resultflow import passes_on

if TYPE_CHECKING:
    from .graph import Input, Node

Take = Callable[[Withdrawal], None]


class Routes:
    """The paths of withdrawals through a chain."""

    def __init__(self) -> None:
        self.takers: dict[str, Take] = {}  # keyed by operator uid; called without a current key
        self._from: defaultdict[str, list[Take]] = defaultdict(list)

    def add(self, uid: str, take: Take) -> None:
        """Adds a consumer of an operator."""
        self._from[uid].append(take)

    def into(self, node: Node, edge: Input) -> Take:
        """Returns the function that handles the withdrawals for an input of an operator in the chain."""
        passes = passes_on(node, edge)

        def take(withdrawal: Withdrawal) -> None:
            if taker := self.takers.get(node.uid):
                taker(withdrawal)
            if passes:
                self.pass_on(node.uid, withdrawal)

        return take

    def pass_on(self, uid: str, withdrawal: Withdrawal) -> None:
        """Passes a withdrawal to all consumers of an operator."""
        for take in self._from[uid]:
            take(withdrawal)
