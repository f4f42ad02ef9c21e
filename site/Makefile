# The site: see DESIGN.md.
SHELL := bash
.SHELLFLAGS := -eu -o pipefail -c

BUILD  := $(abspath ../build)
OUT    := $(BUILD)/site
VENV   := $(BUILD)/venv-site
PYTHON := $(BUILD)/venv-python/bin/python

.PHONY: site pages references test
site: test references pages
	cp -r $(OUT)/api $(OUT)/html/
	$(PYTHON) check.py $(OUT)/html

pages: $(VENV)
	rm -rf $(OUT)/pages $(OUT)/html
	cd .. && CGO_ENABLED=0 go run ./cmd/internal/reference $(OUT)/pages/reference
	$(VENV)/bin/python stage.py $(OUT)/pages
	cp mkdocs.yml $(OUT)
	cd $(OUT) && $(VENV)/bin/zensical build --clean

references: node_modules/.installed
	rm -rf $(OUT)/api
	$(MAKE) -C ../clients/python docs DOCS=$(OUT)/api/python
	$(MAKE) -C ../clients/java docs DOCS=$(OUT)/api/java
	$(MAKE) -C ../clients/typescript node_modules/.installed
	node_modules/.bin/typedoc --tsconfig ../clients/typescript/tsconfig.json --readme none --disableSources --logLevel Error \
	  --out $(OUT)/api/typescript ../clients/typescript/lib/{index,testing}.ts

test: $(VENV)
	$(MAKE) -C .. venv-python
	$(PYTHON) -m ruff check --config ../clients/python/pyproject.toml *.py
	$(PYTHON) -m mypy --strict --ignore-missing-imports --disable-error-code import-untyped *.py
	$(VENV)/bin/python -m unittest -q

$(VENV): requirements.txt
	../scripts/venv.sh $@ $^

node_modules/.installed: package-lock.json
	npm ci --ignore-scripts --no-audit --no-fund
	touch $@
