"""A Django site with 100 tasks, on the library that `BENCH_LIBRARY` names, or on `none`."""
