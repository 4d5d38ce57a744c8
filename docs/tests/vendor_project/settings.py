"""The project's settings."""

INSTALLED_APPS = ["alkstore_core.django", "vendor_project"]
DATABASES = {"default": {"ENGINE": "rowstore.django", "NAME": "a.db", "TEST": {"NAME": "test.db"}}}
# On Postgres, the system check would reject this key as a misspelling.
ALKSTORE = {"OPTIONS": {"poolsize": 2}}
