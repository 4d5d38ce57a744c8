"""Run each process's stand-in as a task in virtual time, which a blocked loop does not stop."""

from alkstore_core._store.runtime import stand_in

from .loop import IS_STAND_IN, PROCESS, outside


def install():
    """Give each simulated process a stand-in of its own, in place of the real thread."""
    stand_in.STAND_IN.serve = _serve
    stand_in.start_native_thread = _start


def _serve(holder, engine):
    PROCESS.get().stand_in.serve(holder, engine)


def _start(main, _name):
    process, context = PROCESS.get(), outside()
    context.run(PROCESS.set, process)
    context.run(IS_STAND_IN.set, True)
    process.world.loop.create_task(main.__self__._watch(), context=context)
