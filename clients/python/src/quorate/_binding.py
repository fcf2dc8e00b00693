"""Offers each coroutine of the client in two forms: blocking, and for asyncio.

The logic is written once, as a coroutine function whose first argument is the link. `Call`,
`Listing` and `Following` are descriptors that turn such a function into a method. The overloads of
`__get__` give the method the parameters of the function, and the result that suits its client.
"""

from __future__ import annotations

import inspect
from collections.abc import Awaitable, Callable, Coroutine, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial, update_wrapper
from typing import TYPE_CHECKING, Any, Generic, TypeVar, overload

from ._core.exchange import send
from ._core.link import Link, link_of
from ._core.reads import find, read_pages
from ._core.request import Request
from ._core.runtime import Job
from ._feeds import AsyncFeed, Feed, LogPosition, Step
from ._settings import Settings
from ._streams import AsyncStream, Batches, Stream

if TYPE_CHECKING:
    from typing_extensions import Concatenate, ParamSpec

    P = ParamSpec("P")
else:
    P = TypeVar("P")

T = TypeVar("T")
Response = TypeVar("Response")
Mode = TypeVar("Mode")


class Blocking:
    """Marks the methods of `Client`."""


class Async:
    """Marks the methods of `AsyncClient`."""


class Area(Generic[Mode]):
    """A set of methods, such as `client.work`."""

    def __init__(self, settings: Settings, mode: type[Mode]) -> None:
        self._settings = settings
        self._mode = mode


def _start(
    area: Area[Any], run: Callable[..., T], args: Sequence[object], kwargs: dict[str, object]
) -> Callable[[], T]:
    """Binds the arguments. Iterators are read here, so that their code stays off the I/O thread."""
    given = [_read_if_iterator(one) for one in args]
    named = {name: _read_if_iterator(one) for name, one in kwargs.items()}
    return lambda: run(link_of(area._settings), *given, **named)


def _read_if_iterator(value: object) -> object:
    return list(value) if isinstance(value, Iterator) else value


def _describe(method: Any, source: Callable[..., object]) -> Any:
    """Gives a method the name, the docstring and the parameters that `help` shows."""
    signature = inspect.signature(source)
    parameters = [one for one in signature.parameters.values() if one.name != "link"]
    update_wrapper(method, source)
    method.__signature__ = inspect.Signature([_SELF, *parameters])
    return method


_SELF = inspect.Parameter("self", inspect.Parameter.POSITIONAL_ONLY)


class Call(Generic[P, T]):
    """A method that returns one result.

    `undo` gives back what the call was granted, if the caller was interrupted before it got that.
    """

    def __init__(
        self,
        run: Callable[Concatenate[Link, P], Awaitable[T]],
        undo: Callable[[Link, T], Awaitable[object]] | None = None,
    ) -> None:
        self._run: Callable[..., Awaitable[T]] = run
        self._undo = undo

        def blocking(area: Area[Any], /, *args: object, **kwargs: object) -> T:
            with self._job(area, args, kwargs) as job:
                return job.result()

        async def awaitable(area: Area[Any], /, *args: object, **kwargs: object) -> T:
            with self._job(area, args, kwargs) as job:
                return await job.async_result()

        self._methods = {Blocking: _describe(blocking, run), Async: _describe(awaitable, run)}

    @overload
    def __get__(self, area: Area[Blocking], owner: object) -> Callable[P, T]: ...
    @overload
    def __get__(self, area: Area[Async], owner: object) -> Callable[P, Coroutine[Any, Any, T]]: ...
    def __get__(self, area: Area[Any] | None, owner: object) -> Any:
        return self._methods[Blocking if area is None else area._mode].__get__(area, owner)

    @contextmanager
    def _job(
        self, area: Area[Any], args: Sequence[object], kwargs: dict[str, object]
    ) -> Iterator[Job[T]]:
        job = Job(_start(area, self._run, args, kwargs))
        with ExitStack() as on_error:
            on_error.callback(job.abandon, partial(self._give_back, area))
            yield job
            on_error.pop_all()

    async def _give_back(self, area: Area[Any], result: T) -> None:
        if self._undo is not None:
            await self._undo(link_of(area._settings), result)


def _iterator_method(run: Callable[..., object], blocking: type, asynchronous: type) -> Any:
    def method(area: Area[Any], /, *args: object, **kwargs: object) -> object:
        kind = blocking if area._mode is Blocking else asynchronous
        return kind(_start(area, run, args, kwargs))

    return _describe(method, run)


class Listing(Generic[P, T]):
    """A method that returns an iterator."""

    def __init__(self, run: Callable[Concatenate[Link, P], Batches[T]]) -> None:
        self._method = _iterator_method(run, Stream, AsyncStream)

    @overload
    def __get__(self, area: Area[Blocking], owner: object) -> Callable[P, Stream[T]]: ...
    @overload
    def __get__(self, area: Area[Async], owner: object) -> Callable[P, AsyncStream[T]]: ...
    def __get__(self, area: Area[Any] | None, owner: object) -> Any:
        return self._method.__get__(area, owner)


class Following(Generic[P, T]):
    """A method that returns a subscription or a watch."""

    def __init__(self, run: Callable[Concatenate[Link, P], Batches[Step[T]]]) -> None:
        self._method = _iterator_method(run, Feed, AsyncFeed)

    @overload
    def __get__(self, area: Area[Blocking], owner: object) -> Callable[P, Feed[T, LogPosition]]: ...
    @overload
    def __get__(
        self, area: Area[Async], owner: object
    ) -> Callable[P, AsyncFeed[T, LogPosition]]: ...
    def __get__(self, area: Area[Any] | None, owner: object) -> Any:
        return self._method.__get__(area, owner)


def through(
    build: Callable[P, Request[Response]],
    handle: Callable[[Link, Request[Response]], Awaitable[T]],
    undo: Callable[[Link, T], Awaitable[object]] | None = None,
) -> Call[P, T]:
    """Returns a method that has the parameters of an operation, and gives `handle` its request."""

    async def run(link: Link, /, *args: P.args, **kwargs: P.kwargs) -> T:
        return await handle(link, build(*args, **kwargs))

    update_wrapper(run, build)
    return Call(run, undo)


def operation(build: Callable[P, Request[T]]) -> Call[P, T]:
    """Returns a method that sends one request."""
    return through(build, send)


def optional(build: Callable[P, Request[T]]) -> Call[P, T | None]:
    """Returns a method that reads one thing, and returns None if it does not exist."""
    return through(build, find)


def paged(build: Callable[P, Request[Any]], _row: type[T]) -> Listing[P, T]:
    """Returns a method that iterates over the rows of all pages. `_row` is their type."""

    def run(link: Link, /, *args: P.args, **kwargs: P.kwargs) -> Batches[T]:
        return read_pages(link, build(*args, **kwargs))

    update_wrapper(run, build)
    return Listing(run)
