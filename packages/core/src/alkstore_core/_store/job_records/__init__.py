"""What is stored beside a job, and must follow it when any process cancels or redrives it."""
