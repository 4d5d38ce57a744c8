"""The models that django-tenants needs."""

from django_tenants.models import DomainMixin, TenantMixin


class Customer(TenantMixin):
    """A tenant."""


class Domain(DomainMixin):
    """A host name of a tenant."""
