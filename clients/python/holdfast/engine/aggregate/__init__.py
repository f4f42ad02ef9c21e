"""The accumulators of windows, and rolling aggregates."""
