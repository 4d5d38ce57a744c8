"""What every attempt at a job shares: handler types, options, exceptions and outcomes."""
