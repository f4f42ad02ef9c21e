"""The settings that come from a file or from the environment."""
