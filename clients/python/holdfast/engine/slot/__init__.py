"""One slot's side of the protocol: attempts, checkpoints, inputs, and the messages about time."""
