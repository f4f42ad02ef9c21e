# The Python client. Its tools are in build/venv-python of the repository; PYTHON names another Python that has them.
TOP    := ../..
VENV   := $(TOP)/build/venv-python
PYTHON ?= $(VENV)/bin/python
BUILD  := $(TOP)/build/venv-wheel

# The Python programs of the benchmark of auction events, which `check` covers too.
NEXMARK := $(TOP)/integration/nexmark/python

# PyFlink and its Kafka connector, for bench-pyflink alone. apache-flink 2.2 knows Python 3.9 to 3.12: FLINK_PYTHON names one.
FLINK        := $(abspath $(TOP))/build/venv-pyflink/flink-sql-connector-kafka-5.0.0-2.2.jar
FLINK_PYTHON ?= python3

.PHONY: wheel
wheel: $(BUILD) ## wheel and sdist into build/python-dist
	$(BUILD)/bin/python -m build --no-isolation --outdir $(TOP)/build/python-dist .

.PHONY: test
test: $(VENV) ## its own tests, four at a time; the conformance kit has those of the protocol
	$(PYTHON) -m pytest -q -n 4

.PHONY: bench-pyflink
bench-pyflink: $(VENV) $(FLINK) ## the speed of a counter beside PyFlink, which it installs; needs Java 17, Maven, and make build
	$(PYTHON) scripts/bench_pyflink.py $(FLINK) $(dir $(FLINK))bin/python $(RECORDS)

.PHONY: check
check: $(VENV) ## style, types, and the messages as the protos give them
	$(PYTHON) -m ruff check --config pyproject.toml . $(NEXMARK)
	$(PYTHON) -m mypy holdfast $(NEXMARK)
	$(PYTHON) scripts/proto.py --check

.PHONY: proto
proto: $(VENV) ## generate holdfast/_proto from the public protos
	$(PYTHON) scripts/proto.py

DOCS ?= $(TOP)/build/python-docs
.PHONY: docs
docs: $(VENV) ## reference documentation from the docstrings into DOCS
	PYTHONPATH=. $(PYTHON) scripts/docs.py $(DOCS)

$(VENV): requirements-dev.txt requirements-build.txt
$(BUILD): requirements-build.txt
$(VENV) $(BUILD):
	$(TOP)/scripts/venv.sh $@ $^

$(FLINK): # last what says that it is complete
	$(FLINK_PYTHON) -m venv --clear $(@D)
	$(@D)/bin/python -m pip install --quiet --disable-pip-version-check apache-flink==2.2.1
	mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy -DoutputDirectory=$(@D) \
		-Dartifact=org.apache.flink:flink-sql-connector-kafka:5.0.0-2.2
