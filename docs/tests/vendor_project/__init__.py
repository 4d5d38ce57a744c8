"""A Django project on the vendor of an outside engine, for `test_joining_engine.py`."""
