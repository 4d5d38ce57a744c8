"""What workers record for operators: job counts, run times and tracebacks."""
