"""Check the table of "What can run twice" with real worker processes.

A *probe* is a function that uses one mechanism. Its first run *holds*: it has its effect, and then
waits for a signal. A *scene* starts every probe in one worker, lets one event strike that worker,
and leaves a second worker to take over. What each probe did is then compared with its cell.

To add a mechanism, give it a row on the page and in `mechanisms.ROWS`, and a probe in `project`.
"""
