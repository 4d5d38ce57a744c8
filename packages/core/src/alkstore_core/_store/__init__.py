"""The private half of `Store`, its handles and its transactions."""
