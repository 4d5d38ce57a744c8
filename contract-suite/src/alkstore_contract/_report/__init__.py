"""Build, verify and display conformance reports."""
