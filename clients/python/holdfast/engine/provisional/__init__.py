"""Decides when results are stamped, marked, held and withdrawn (docs/internals/timing.md)."""
