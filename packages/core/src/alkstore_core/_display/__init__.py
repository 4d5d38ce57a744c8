"""The words and formats that the command line, the status page and `Fleet` share."""
