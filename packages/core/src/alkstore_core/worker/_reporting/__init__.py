"""What workers record for operators: their presence, history and tracebacks."""
