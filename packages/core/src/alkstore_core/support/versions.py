"""Read the version of an installed package."""

from importlib.metadata import PackageNotFoundError, version


def package_version(name: str) -> str:
    """Return a package's version, or `0+unknown` if it has no metadata, as under PyInstaller."""
    try:
        return version(name)
    except PackageNotFoundError:
        return "0+unknown"
