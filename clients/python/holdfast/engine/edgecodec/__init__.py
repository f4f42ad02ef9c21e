"""Encodes the values that go between subtasks, programs and nodes."""
