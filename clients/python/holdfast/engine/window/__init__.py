"""The operators for windows and joins."""
