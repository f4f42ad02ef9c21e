"""Creates the orders, and their revenue by country."""

from pathlib import Path

import holdfast_alembic
import sqlalchemy as sa
from alembic import op

revision = "0001"
down_revision = None

REVENUE = "SELECT country, sum(cents) AS cents FROM orders WHERE country NOT LIKE 'test%' GROUP BY 1"


def upgrade() -> None:
    op.create_table(
        "orders",
        sa.Column("id", sa.Integer, primary_key=True),
        sa.Column("country", sa.Text, nullable=False),
        sa.Column("cents", sa.Integer, nullable=False),
    )
    holdfast_alembic.install(Path(__file__).with_name("holdfast.sql"))
    holdfast_alembic.create_view("revenue", REVENUE)
    op.create_index("revenue_country", "revenue", ["country"], unique=True)


def downgrade() -> None:
    holdfast_alembic.drop_view("revenue")
    op.drop_table("orders")
