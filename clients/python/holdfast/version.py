"""The version of this package, which its streams report to nodes."""

__version__ = "0.6.0"
