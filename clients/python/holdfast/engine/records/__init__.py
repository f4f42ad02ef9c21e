"""What a record has besides its value: its position, time and label, and the report of its failure."""
