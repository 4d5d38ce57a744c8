"""The Django project that a scene's processes run. The test's own process does not import it.

One project has all the probes, so that one worker serves alkstore's tasks and `django.tasks`.
"""
