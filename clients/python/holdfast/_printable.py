"""Text from records, made safe to show in a terminal."""


def printable(text: str) -> str:
    """Escapes each character that a terminal would not simply show, except line ends and tabs."""
    return "".join(c if c.isprintable() or c in "\n\t" else ascii(c)[1:-1] for c in text)
