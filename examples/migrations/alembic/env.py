"""Connects to the database of PGHOST, PGUSER, PGDATABASE and so on."""

import holdfast_alembic
import sqlalchemy as sa
from alembic import context

metadata = sa.MetaData()
sa.Table(
    "orders",
    metadata,
    sa.Column("id", sa.Integer, primary_key=True),
    sa.Column("country", sa.Text, nullable=False),
    sa.Column("cents", sa.Integer, nullable=False),
)

with sa.create_engine("postgresql+psycopg2://").connect() as connection:
    context.configure(
        connection,
        target_metadata=metadata,
        include_schemas=True,
        include_object=holdfast_alembic.include_object,
    )
    with context.begin_transaction():
        context.run_migrations()
