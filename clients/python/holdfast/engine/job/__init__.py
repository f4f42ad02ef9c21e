"""Executes a job: submission, releases, readiness, signals, and the slots of a process."""
