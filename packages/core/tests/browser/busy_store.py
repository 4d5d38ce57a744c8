"""A store as an operator finds it on a bad day: 100 tasks and a dozen kinds of failure."""

from __future__ import annotations

import asyncio

from alkstore_core.fleet import Fleet
from alkstore_core.worker import App, current_job
from alkstore_mem.testing import drain

AREAS = "account catalog checkout discount giftcard invoice order payment shipping warehouse"
VERBS = "archive export import index notify recalculate reconcile refresh validate synchronize"
NAMES = [
    f"storefront.{area}.background.tasks.{verb}_{area}_records"
    for area in AREAS.split()
    for verb in VERBS.split()
]
WORST = NAMES[-1]
"""The task with 40 dead jobs. It fails before the others, and its name sorts after theirs."""
HELD = "storefront.order.workflows.fulfil_order_and_notify_customer"
WAITING = "storefront.payment.workflows.refund_after_approval"

ERRORS = [
    (ConnectionError, "HTTPSConnectionPool(host='erp.example.com'): Max retries exceeded for {}"),
    (KeyError, "shipping_address"),
    (TimeoutError, "the tax service did not answer within 30 seconds"),
    (ValueError, "invalid literal for int() with base 10: 'N/A'"),
    (PermissionError, "[Errno 13] Permission denied: '/var/exports/orders.csv'"),
    (LookupError, "order {} was not found"),
    (ZeroDivisionError, "division by zero"),
    (TypeError, "unsupported operand type(s) for +: 'Decimal' and 'NoneType'"),
    (AttributeError, "'NoneType' object has no attribute 'email'"),
    (RuntimeError, "the payment gateway returned 502 Bad Gateway"),
    (FileNotFoundError, "[Errno 2] No such file or directory: 'invoice.html'"),
    (UnicodeError, "'utf-8' codec can't decode byte 0xff in position 0"),
    (OverflowError, "quantity is out of range"),
]


async def work(order: int, error: int | None = None) -> int:
    """Return the order, or raise one of `ERRORS`."""
    if error is not None:
        kind, message = ERRORS[error]
        raise kind(message.format(order))
    return order


async def seed(store):
    """Fill a store, and return its App. Every third task, including `WORST`, has a named queue.

    There are 52 dead, 100 succeeded and 5 delayed jobs. Two are held, one waits for a signal, and
    three belong to a paused task.
    """
    app = App(store, keep_finished=3600)
    tasks = [
        app.task(work, name=name, max_attempts=1, queue=None if n % 3 else "integrations")
        for n, name in enumerate(NAMES)
    ]

    @app.workflow(name=HELD)
    async def fulfil() -> None:
        await current_job().map("parcels", lambda _: asyncio.sleep(1), [1])

    @app.workflow(name=WAITING)
    async def refund() -> None:
        await current_job().step("reserve", lambda: 45)
        await current_job().wait_for("approval")

    await app.enqueue_many([tasks[-1].bind(471_100 + n, 0) for n in range(40)])
    await drain(app, collect_errors=True, replay=False)
    calls = [task.bind(n) for n, task in enumerate(tasks)]
    calls += [tasks[7 * n].bind(n, n) for n in range(1, len(ERRORS))]
    await app.enqueue_many([*calls, fulfil.bind(), fulfil.bind(), refund.bind()])
    await drain(app, collect_errors=True, replay=False)
    await Fleet(store).pause(NAMES[1])
    await app.enqueue_many([tasks[1].bind(n) for n in range(3)])
    await app.enqueue_many([tasks[2].using(delay=3600).bind(n) for n in range(5)])
    return app
