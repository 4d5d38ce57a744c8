"""The subcommands of `alkstore-localstores`."""
