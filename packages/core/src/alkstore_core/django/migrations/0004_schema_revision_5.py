"""Record that alkstore's tables have reached revision 5; see the migration for revision 3."""

from __future__ import annotations

from typing import Any, ClassVar

from django.db import migrations


class Migration(migrations.Migration):
    """A migration without operations."""

    dependencies: ClassVar[Any] = [("alkstore", "0003_schema_revision_4")]
