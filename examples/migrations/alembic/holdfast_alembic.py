"""Declares Holdfast's views in Alembic migrations, and hides their tables from autogenerate."""

from pathlib import Path
from typing import Any

import sqlalchemy as sa
from alembic import context, op


def install(script: Path) -> None:
    """Runs the saved output of `holdfast sql schema`."""
    op.execute(script.read_text().replace(":", r"\:"))


def create_view(name: str, query: str, replace: bool = False) -> None:
    call = sa.text("SELECT holdfast.create_view(:name, :query, replace => :replace)")
    op.execute(call.bindparams(name=name, query=query, replace=replace))


def drop_view(name: str) -> None:
    op.execute(sa.text("SELECT holdfast.drop_view(:name)").bindparams(name=name))


def include_object(item: Any, name: str | None, kind: str, reflected: bool, compare_to: Any) -> bool:
    """Leaves out Holdfast's own tables and those of its views, even if a model maps them."""
    if kind != "table":
        return True
    if item.schema == "holdfast" or item.name.startswith("holdfast_"):
        return False
    database = context.get_bind()
    if database.scalar(sa.text("SELECT to_regclass('holdfast.views') IS NULL")):
        return True
    listed = sa.text("SELECT 1 FROM holdfast.views WHERE schema = coalesce(:schema, current_schema) AND name = :name")
    return database.scalar(listed, {"schema": item.schema, "name": name}) is None
