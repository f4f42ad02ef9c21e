"""The connections to the nodes, and the frames and output that wait to be acknowledged."""
