"""Save, list and manually run schedules."""
