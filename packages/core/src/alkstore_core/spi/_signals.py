"""The engine interface for notifications."""

from __future__ import annotations

import enum
from abc import ABC, abstractmethod
from typing import TYPE_CHECKING, Literal, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Sequence

TopicKind = Literal["channel", "queue", "stream", "schedules"]


class Topic(NamedTuple):
    """What a notification is about: a channel, a queue, a stream or the schedules.

    A channel, a queue and a stream with the same name are different topics.
    """

    kind: TopicKind
    name: str


class Fired(enum.Enum):
    """Why `Subscription.wait` returned."""

    SIGNALLED = "signalled"
    RECONNECTED = "reconnected"
    CLOSED = "closed"


class Subscription(ABC):
    """A subscription to one topic. Pending signals merge into one, so memory stays constant."""

    @abstractmethod
    async def wait(self) -> Fired:
        """Wait for a signal sent since subscribing or since the last `wait`.

        Signals may be merged, but a cancelled wait loses none. `CLOSED` is final.
        """

    @abstractmethod
    def close(self) -> None:
        """Stop receiving; a pending `wait` returns `CLOSED`. Idempotent."""


class Signals(ABC):
    """An engine's notification service, where callers subscribe to queues, streams and channels."""

    @abstractmethod
    async def subscribe(self, topic: Topic) -> Subscription:
        """Subscribe to a topic. Commits that were visible before this call returns do not wake it.

        There is one exception. Under contention, an engine may send queue and stream notifications
        after the commit, and one that is still in flight may reach the new subscription.
        """


class SignalSession(ABC):
    """The `Session` method that sends notifications."""

    @abstractmethod
    async def signal(self, topics: Sequence[Topic]) -> None:
        """Wake the receivers of `topics` if and when the transaction commits."""
