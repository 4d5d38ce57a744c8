"""Add the links that PyPI shows to each package's `pyproject.toml` in the current checkout.

    python .ci/project_urls.py REPOSITORY_URL MANUAL_URL

The release workflow runs this before it builds, so the links name the repository that publishes.
"""

import json
import sys
from pathlib import Path


def main(repository: str, manual: str) -> None:
    """Append a table of URLs to the metadata of each package."""
    repository, manual = repository.rstrip("/"), manual.rstrip("/")
    urls = {
        "Documentation": f"{manual}/",
        "Changelog": f"{manual}/reference/changelogs.html",
        "Source": repository,
        "Issues": f"{repository}/issues",
    }
    table = "".join(f"{label} = {json.dumps(url)}\n" for label, url in urls.items())
    for path in [*Path().glob("packages/*/pyproject.toml"), Path("contract-suite/pyproject.toml")]:
        with path.open("a") as file:
            file.write(f"\n[project.urls]\n{table}")


if __name__ == "__main__":
    main(*sys.argv[1:])
