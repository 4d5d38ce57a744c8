"""Record that alkstore's tables have reached revision 4; see the previous migration."""

from __future__ import annotations

from typing import Any, ClassVar

from django.db import migrations


class Migration(migrations.Migration):
    """A migration without operations."""

    dependencies: ClassVar[Any] = [("alkstore", "0002_schema_revision_3")]
