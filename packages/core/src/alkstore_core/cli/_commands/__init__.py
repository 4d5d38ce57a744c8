"""The subcommands of `alkstore`."""
