"""Maps the rows of connectors to Python values, and derives columns from a class."""
