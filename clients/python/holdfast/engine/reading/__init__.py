"""Polls the source of a subtask, and knows where reading resumes."""
