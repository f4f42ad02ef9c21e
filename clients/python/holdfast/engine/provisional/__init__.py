"""Owns the timing of results, whose rules are in docs/internals/timing.md. Windows and joins only report to this package:

- `Results` stamps, marks, counts and withdraws what they emit.
- `Lifetime` says in which `Phase` a window is, and sets the `Timer` that moves it on.
- `Inputs` keeps their provisional inputs apart, and `Late` counts the records that they cannot use.
- `Hold` delays results for consumers that cannot take them back.
"""
