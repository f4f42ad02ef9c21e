"""Keyed state in memory: the working copy and its undo log."""
