"""A table in each tenant's schema."""

from django.db import models


class Note(models.Model):  # noqa: DJ008 - it is never displayed.
    """A record of what has run, and for which tenant it was meant."""

    text = models.TextField()
