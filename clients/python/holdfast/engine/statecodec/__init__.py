"""Encodes and copies keys and values, and migrates older values."""
