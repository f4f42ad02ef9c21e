#!/usr/bin/env bash
# Prints the path of a Python with pyarrow, DuckDB, fastavro and Confluent's serializers, and installs them on first use.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."
scripts/venv.sh build/venv-formats internal/rows/rowstest/requirements.txt
echo "$PWD/build/venv-formats/bin/python"
