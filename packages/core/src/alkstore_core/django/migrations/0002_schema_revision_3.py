"""Record that alkstore's tables have reached revision 3, for `migrate --check`.

The upgrade itself runs before all migrations, and stops `migrate` if it fails; see `apps.py`.
Each schema revision needs one such migration.
"""

from __future__ import annotations

from typing import Any, ClassVar

from django.db import migrations


class Migration(migrations.Migration):
    """A migration without operations."""

    dependencies: ClassVar[Any] = [("alkstore", "0001_initial")]
