"""Creates the orders, and their revenue by country."""

from pathlib import Path

from django.db import migrations, models

REVENUE = "SELECT country, sum(cents) AS cents FROM orders WHERE country NOT LIKE 'test%' GROUP BY 1"


class Migration(migrations.Migration):
    operations = [
        migrations.CreateModel(
            "Order",
            [
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("country", models.TextField()),
                ("cents", models.IntegerField()),
            ],
            {"db_table": "orders"},
        ),
        migrations.RunSQL(Path(__file__).with_name("holdfast.sql").read_text(), migrations.RunSQL.noop),
        migrations.RunSQL(
            [("SELECT holdfast.create_view('revenue', %s)", [REVENUE]), "CREATE UNIQUE INDEX ON revenue (country)"],
            reverse_sql="SELECT holdfast.drop_view('revenue')",
        ),
        migrations.CreateModel(
            "Revenue",
            [("country", models.TextField(primary_key=True, serialize=False)), ("cents", models.BigIntegerField())],
            {"db_table": "revenue", "managed": False},
        ),
    ]
