"""The engine, which runs the subtasks of a job. Programs do not import it. DESIGN.md describes its packages."""
