// Package migrations runs the recipes of examples/migrations with the real Alembic, Django and dbt, and serves their views.
package migrations
