"""The graph of a job, and the task that runs one chain of it: stages, edges, timers and units of failure."""
