package main

import (
	"os"
	"slices"
	"time"
)

// list keeps the rows of the table short.
func list(words ...string) []string { return words }

var (
	clients  = list("python", "java", "typescript")
	cluster  = slices.Concat(list("programs", "kafka", "postgres", "formats"), clients)
	storages = list("programs", "s3", "hdfs")

	unitPackages = list("clients/go/...", "clients/conformance", "clients/conformance/matrix", "cmd/...", "coordinator/...", "internal/...",
		"keyedstate/...", "raftstore/...", "scripts/...", "stateserver/...")
	// oracles are the parts of scenarios that have unit tests of their own.
	oracles = list("integration/chaos", "integration/eventtime", "integration/history", "integration/nexmark/...",
		"integration/generated/reference", "integration/e2e/connectors/ledger")
	// postgresPackages start so many servers that they take a third of the time of all unit tests.
	postgresPackages = list("stateserver/connector/postgres/...")
	// slowPackages have the other unit tests that take longest to compile or to run.
	slowPackages = list("clients/go", "clients/go/kafka", "cmd/holdfast-bench/...", "integration/nexmark/...", "internal/engine/provisional",
		"internal/rows/fileformat", "internal/sql/expr", "stateserver/access", "stateserver/backend/example/...", "stateserver/backend/rocksdb",
		"stateserver/backup", "stateserver/connector/filesystem/...", "stateserver/daemon")
	// concurrentPackages run under the race detector.
	concurrentPackages = list("internal/engine/slot", "stateserver/stream", "stateserver/exchange", "raftstore")
)

const (
	librdkafka = "clients/go/kafka/librdkafka"
	// timeTests run six jobs. In Python at parallelism 4 these must take turns, which is slow, so only a release has that case.
	timeTests = "^TestTime_(EachRoleKilled|LastWindowCloses)$"
)

// groups has every test and check of the project. A test belongs to the first group that has it, so the special cases come before the
// groups that take the rest of a package. Within a tier, jobs start in the order of this table: the most valuable first.
var groups = slices.Concat(manualGroups, releaseGroups, quickGroups, commitGroups, rotationGroups)

var quickGroups = []group{
	{
		name: "generated", tier: quick, packages: list("integration/generated"), tests: "^TestGenerated_",
		needs: slices.Concat(list("interpreter", "postgres", "formats"), clients),
	},
	{
		name: "compat", tier: quick, packages: list("compat/stores"), tests: "^Test(Connectors|Stores|Contexts)($|_Are)", lock: "compat",
		needs: slices.Concat(list("programs", "postgres"), clients),
	},
	{name: "compat", tier: quick, packages: list("compat/api", "compat/programs"), needs: list("programs", "python")},
	{
		name: "compat-python", tier: quick,
		command: "PYTHONPATH=clients/python build/venv-python/bin/python -m pytest -q -p no:cacheprovider compat", needs: list("python"),
	},
	// Of each kind of failure and of each part, the scenario that finds most.
	{
		name: "e2e", tier: quick, packages: list("integration/e2e"), needs: list("programs", "kafka", "python"), env: list("HOLDFAST_TEST_KILLS=1"),
		tests: "^Test(Process_Kills|DeadLetters|Sink_ExactlyOnce|Pages_(Links|NoSQL|Tutorial).*|OurCommands)$",
	},
	{
		name: "integration", tier: quick, packages: list("integration"), needs: list("postgres", "formats"),
		tests: "^Test(Imports|Results_|LeaderKill|HostKill_Resumes|OperatorKill_GoesOn|AllNodesRestart|BoundedSource|Kinds_Filesystem|" +
			"OperatorStates_Memory|Sink_ExactlyOnce|StopWithSavepoint_Filesystem|Membership_ReplaceNode|BadInput_Calls|TLS_LeaderKill|KeyBy_Counts|" +
			"Shuffle_(BadGraphs|Completed))",
	},
	{
		name: "unit", tier: quick, packages: slices.Concat(unitPackages, oracles), except: slices.Concat(postgresPackages, slowPackages),
		whole: true, variant: true, flags: list("-short", "-parallel=4"), needs: list("postgres", "formats"),
	},
}

// commitGroups has variants with inputs. Their tests also run in the rotation, whatever has changed.
var commitGroups = []group{
	{
		name: "sql", tier: everyCommit, packages: list("integration/sqlcheck"), whole: true, variant: true, needs: list("postgres"),
		flags: list("-sql.queries=150"), inputs: slices.Concat(sqlInputs, list("integration/sqlcheck", "integration/nexmark")), limit: 30 * time.Minute,
	},
	{
		name: "sql", tier: everyCommit, packages: list("integration/e2e/sql"), tests: "^Test(Generated_|Memory_|Recomputed_Equals|Serve_(AllThree|Trouble)|Shop_)",
		env: list("HOLDFAST_TEST_PATIENCE=3m"), needs: list("programs", "postgres"),
	},
	{name: "sql", tier: everyCommit, packages: list("integration/e2e/sql"), tests: "^TestTopics_", needs: list("programs", "kafka", "postgres")},
	{
		name: "sql", tier: everyCommit, packages: list("integration/e2e/operating"), tests: "^TestServed$", flags: list("-histories=1", "-seed=2"),
		needs: list("programs", "postgres"),
	},
	{name: "sql", tier: everyCommit, packages: list("integration/e2e/operating"), flags: list("-parallel=4"), needs: list("programs", "postgres")},
	{
		name: "upgrade", tier: everyCommit, packages: list("compat/stores"), tests: "RollingUpgrade",
		needs: slices.Concat(list("programs", "last release", "postgres"), clients),
	},
	{
		name: "integration", tier: everyCommit, packages: list("integration/sources", "integration/sinks"), needs: list("postgres", "formats"),
		tests: "^Test(Files_(ASecondRun|DeadLetters|Watched)|K18|Postgres_Outage)",
	},
	{
		name: "unit", tier: everyCommit, packages: slowPackages, whole: true, variant: true, flags: list("-short", "-parallel=4"),
		needs: list("postgres", "formats"),
	},
	{
		name: "conformance", tier: everyCommit, packages: list("clients/conformance/protocol"), subtests: list("go"),
		flags: list("-parallel=4"), env: list("HOLDFAST_CONFORMANCE=go"),
	},
	{name: "conformance", tier: everyCommit, packages: list("clients/conformance/semantics"), subtests: list("go"), needs: cluster},
	{
		name: "pages", tier: everyCommit, packages: list("integration/e2e"), tests: "^TestPages_CommandsWork$", variant: true,
		needs: cluster, inputs: list("README.md", "docs", "cmd", "integration/e2e/testdata"),
	},
	{
		name: "pages", tier: everyCommit, packages: list("integration/e2e"), tests: "^TestPages_SQLWorks$", variant: true,
		needs: list("programs", "kafka", "postgres"), inputs: list("README.md", "docs", "integration/e2e/testdata"),
	},
	{name: "python", tier: everyCommit, command: "make -C clients/python test", needs: list("compile", "python"), inputs: clientInputs},
	{name: "java", tier: everyCommit, command: "make -C clients/java test", needs: list("java"), inputs: clientInputs},
	{name: "typescript", tier: everyCommit, command: "make -C clients/typescript test", needs: list("typescript"), inputs: clientInputs},
	{
		name: "lint", tier: everyCommit, command: "make lint", needs: list("compile", "linter"), inputs: list("."),
		lock: "checks", background: true, limit: time.Hour,
	},
	{
		name: "protos", tier: everyCommit, command: "make check-proto proto-breaking", needs: list("buf"),
		inputs: list("proto", "stateserver/rest", "buf.yaml", "buf.gen.yaml", "tools", "scripts/proto.sh"),
	},
	{
		name: "lint-clients", tier: everyCommit, command: "make lint-python lint-typescript lint-java lint-examples",
		needs: list("buf", "recipes"), inputs: list("clients", "proto", "examples", "integration/nexmark", "tools"),
		lock: "checks", background: true, limit: time.Hour,
	},
	{
		name: "site", tier: everyCommit, command: "make site", variant: true, needs: slices.Concat(list("compile"), clients),
		inputs: slices.Concat(clientInputs, list("site", "cmd", "CHANGELOG.md", "CONTRIBUTING.md")),
		lock:   "checks", background: true, limit: time.Hour,
	},
	{
		name: "modules", tier: everyCommit, command: "make check-modules", variant: true, inputs: list("go.mod", "clients/go", "scripts/modules.txt"),
		lock: "checks", background: true, limit: time.Hour,
	},
	{
		name: "alerts", tier: everyCommit, command: "make check-alerts",
		inputs: list("docs/alerts.yaml", "stateserver/daemon/testdata", "scripts/promtool.sh"),
	},
}

var sqlInputs = list("stateserver/connector", "internal/rows", "internal/sql", "go.mod")

// clientInputs are what the own tests of the clients read. They start no node.
var clientInputs = list("clients", "proto", "compat", "docs", "examples", "internal/rows", "README.md")

var rotationGroups = []group{
	{
		name: "model", tier: rotation, part: 15, command: "make model", inputs: list("docs/internals/model"),
		watches: list("docs/internals/model"), background: true, limit: time.Hour,
	},
	{
		name: "lint-packages", tier: rotation, part: 11, command: "make lint-packages", needs: list("compile", "linter"), inputs: list("."),
		watches: list("packaging/**/*.go", "packaging/go.mod", ".golangci.yml"), lock: "checks", background: true, limit: time.Hour,
	},
	{
		name: "lint-librdkafka", tier: rotation, part: 12, command: "make lint-librdkafka", needs: list("compile", "linter"), inputs: list("."),
		watches: list("clients/go/kafka", ".golangci.yml"), lock: "checks", background: true, limit: time.Hour,
	},
	{
		name: "unit", tier: rotation, packages: postgresPackages, whole: true, flags: list("-parallel=4"), needs: list("postgres", "formats"),
		watches: sqlInputs,
	},
	{
		name: "conformance", tier: rotation, packages: list("clients/conformance/protocol"), tests: "^TestProtocol$", subtests: list("python"),
		variant: true, flags: list("-parallel=4"), needs: list("python"), env: list("HOLDFAST_CONFORMANCE=python"),
		watches: list("clients/conformance", "clients/python", "proto"),
	},
	{
		name: "conformance", tier: rotation, packages: list("clients/conformance/simple"), subtests: list("java", "typescript"),
		flags: list("-parallel=4"), needs: list("java", "typescript"), env: list("HOLDFAST_CONFORMANCE=java,typescript"),
		watches: list("clients/conformance", "clients/java", "clients/typescript", "proto", "stateserver/runner"),
	},
	{
		name: "conformance", tier: rotation, packages: list("clients/conformance/semantics"), subtests: clients, variant: true, needs: cluster,
		watches: list("clients/conformance", "clients/python", "clients/java", "clients/typescript", "proto", "stateserver/runner"),
	},
	{name: "sql", tier: rotation, packages: list("integration/sqlcheck"), whole: true, needs: list("postgres"), limit: 30 * time.Minute},
	{
		name: "served", tier: rotation, part: 10, packages: list("integration/e2e/operating"), tests: "^TestServed$", variant: true,
		flags: list("-histories=8", "-seed=3", "-parallel=4"), needs: list("programs", "postgres"),
	},
	{name: "pages", tier: rotation, packages: list("integration/e2e"), tests: "^TestPages_(CommandsWork|SQLWorks)$", needs: cluster},
	{name: "site", tier: rotation, part: 9, command: "make site", needs: slices.Concat(list("compile"), clients), inputs: list(".")},
	{name: "modules", tier: rotation, part: 9, command: "make check-modules", inputs: list(".")},
	{name: "generated", tier: rotation, packages: list("integration/generated"), needs: slices.Concat(list("postgres", "formats"), clients)},
	{
		name: "conformance", tier: rotation, packages: list("clients/conformance/semantics"),
		subtests: list("go-on-nodes", "python-on-nodes"), variant: true, needs: cluster,
	},
	{
		name: "compat", tier: rotation, packages: list("compat/stores"), lock: "compat", limit: 30 * time.Minute,
		needs: slices.Concat(list("programs", "postgres"), clients),
	},
	{
		name: "integration", tier: rotation, packages: list("integration", "integration/sources", "integration/sinks"),
		needs: list("postgres", "formats", "python"),
	},
	{
		name: "e2e", tier: rotation, part: 6, packages: list("integration/e2e/..."), tests: "RollingUpgrade|Downgrade|OldNodeJoins",
		needs: slices.Concat(cluster, list("next release")),
	},
	{
		name: "e2e", tier: rotation, part: 8, packages: list("integration/e2e/storage", "integration/e2e/backends"),
		tests: "Storage_|_Matrix|S3|HDFS", needs: storages,
	},
	{
		name: "e2e", tier: rotation, part: 5, packages: list("integration/e2e", "integration/e2e/chaos"),
		tests: "CrashPoints|Expect_|_Zombies", needs: list("programs", "kafka"), env: list("HOLDFAST_TEST_CRASHPOINTS=1"),
	},
	// These keep both cores busy by themselves, and take several times as long if they run side by side.
	{
		name: "e2e", tier: rotation, packages: list("integration/e2e/chaos"), tests: timeTests, variant: true,
		subtests: list("go_1", "go_4", "python_1"), needs: cluster, lock: "cores",
	},
	{
		name: "e2e", tier: rotation, packages: list("integration/e2e", "integration/e2e/connectors"), needs: cluster,
		tests: "^Test(Tutorial_EveryStep|Connectors_RowsAreWrittenOnceThroughKills)$", subtests: list("Go", "Python", "Java", "TypeScript"),
	},
	{
		name: "e2e", tier: rotation, packages: list("integration/e2e/brokers"), tests: "^TestBrokers_Matrix$",
		subtests: list("Oldest", "Newest"), needs: cluster,
	},
	{name: "e2e", tier: rotation, part: 13, packages: list("integration/e2e/console"), needs: slices.Concat(cluster, list("browser"))},
	{name: "e2e", tier: rotation, packages: list("integration/e2e"), tests: "^TestProcess_Kills$", variant: true, needs: list("programs")},
	{name: "examples", tier: rotation, packages: list("integration/e2e/cookbook"), needs: slices.Concat(cluster, list("recipes"))},
	{name: "examples", tier: rotation, part: 7, packages: list("integration/e2e/migrations"), needs: list("programs", "postgres", "migrations")},
	{name: "e2e", tier: rotation, packages: list("integration/e2e/..."), needs: cluster},

	{
		name: "librdkafka", tier: rotation, part: 12, packages: list(librdkafka), whole: true,
		goTest: list("scripts/with-librdkafka.sh", "go", "test"), tags: list("cgo"),
	},
	{
		name: "librdkafka", tier: rotation, part: 12, packages: list("clients/go/kafka"), tests: "Source|Reader|Spec|Sink|Engine", variant: true,
		goTest: list("scripts/with-librdkafka.sh", "go", "test"), env: list("HOLDFAST_KAFKA_ENGINE=librdkafka"), flags: list("-parallel=4"),
	},
	{
		name: "unit", tier: rotation, packages: slices.Concat(unitPackages, oracles), whole: true, flags: list("-parallel=4"),
		needs: list("postgres", "formats"),
	},
	{name: "unit", tier: rotation, packages: list("internal/crashpoint"), tags: list("crashpoints")},
	{name: "unit", tier: rotation, packages: list("stateserver/backend/rocksdb"), tags: list("largestate")},
	{
		name: "next-version", tier: rotation, part: 6, packages: list("coordinator/...", "stateserver/daemon"),
		tags: list("next_version"), flags: nextVersion, needs: list("next release"),
	},
	{
		name: "next-version", tier: rotation, part: 6, packages: list("coordinator/...", "raftstore", "stateserver/daemon"), tests: "Golden_[^W]|Version", variant: true,
		flags: slices.Concat(list("-tags=next_version"), nextVersion), needs: list("next release"),
	},
	{
		name: "race", tier: rotation, part: 3, packages: concurrentPackages, whole: true, variant: true,
		flags: list("-race", "-short", "-parallel=4"), goTest: withCgo,
	},
	{name: "debezium", tier: rotation, part: 14, packages: list("integration/debezium"), needs: list("kafka", "postgres", "debezium")},
	{name: "registry", tier: rotation, part: 7, packages: list("integration/apicurio"), needs: list("apicurio", "formats")},
	{
		name: "postgres", tier: rotation, part: 9, packages: list("integration/e2e/connectors"), tests: "^TestFollow_Application", variant: true,
		needs: cluster, goTest: newestPostgres,
	},
	{name: "postgres", tier: rotation, part: 9, packages: list("internal/sql/expr"), tests: "^TestOracle", variant: true, goTest: newestPostgres},
	{
		name: "postgres", tier: rotation, part: 9, packages: list("integration/e2e/sql"), tests: "^TestExtensions_", variant: true,
		needs: list("programs"), goTest: list("scripts/postgres-newest.sh", "--extensions", "go", "test"),
	},
	{
		name: "topics", tier: rotation, part: 2, packages: list("integration/e2e/sql"), tests: "^TestTopics_", variant: true,
		flags: list("-sql.topic-queries=15", "-sql.topic-seed=2"), env: list("HOLDFAST_TEST_PATIENCE=3m"), needs: list("programs", "kafka", "postgres"),
	},
	// Two schemas have both locales.
	{
		name: "sql", tier: rotation, part: 2, packages: list("integration/e2e/sql"), tests: "^TestGenerated_", variant: true,
		flags: list("-sql.queries=13"), env: list("HOLDFAST_TEST_PATIENCE=3m"), needs: list("programs", "postgres"),
	},
}

var (
	nextVersion    = list("-overlay=build/next/overlay.json")
	withCgo        = list("env", "CGO_ENABLED=1", "go", "test")
	newestPostgres = list("scripts/postgres-newest.sh", "go", "test")
)

// longRun is the limit of the jobs of a release, whose length the caller may raise.
const longRun = 4 * time.Hour

var releaseGroups = []group{
	{
		name: "chaos", tier: release, packages: list("integration/e2e/chaos"), tests: "^TestChaos$", needs: list("programs", "python", "postgres"),
		limit: longRun,
	},
	{
		name: "crashpoints", tier: release, packages: list("integration/e2e/chaos"), tests: "^TestCrashPoints$", variant: true,
		needs: list("programs", "kafka"), env: list("HOLDFAST_TEST_CRASHPOINTS=6"), limit: longRun,
	},
	{
		name: "releases", tier: release, packages: list("integration/e2e/chaos"), tests: "^TestReleases$", variant: true,
		needs: list("programs", "kafka"), env: list("HOLDFAST_TEST_RELEASES=30", "HOLDFAST_TEST_OVERLAP=10s"), limit: longRun,
	},
	{
		name: "languages", tier: release, packages: list("integration/e2e/languages"), tests: "^Test(LanguageKills_|ThreeLanguages_|OnNodes_ANewVersion)", needs: cluster, limit: longRun,
		env: list("HOLDFAST_TEST_LANGUAGES=1", "HOLDFAST_TEST_KILLS=20", "HOLDFAST_TEST_RECORDS=100000"),
	},
	{name: "time", tier: release, packages: list("integration/e2e/chaos"), tests: timeTests, needs: cluster, lock: "cores", limit: longRun},
	{
		name: "queries", tier: release, packages: list("integration/e2e/queries"), tests: "^TestQueries_CounterNeverFalls$", variant: true,
		needs: cluster, env: list("HOLDFAST_TEST_KILLS=20"),
	},
	{
		name: "first-release", tier: release, packages: list("integration/e2e"), tests: "^TestProcess_UpgradeFromRelease$",
		needs: list("programs", "first release"),
	},
	{
		name: "matrix", tier: release, packages: list("integration/e2e/backends"), tests: "^TestBackends_Matrix$", variant: true,
		needs: storages, env: list("HOLDFAST_TEST_MATRIX=1"),
	},
	{
		name: "restores", tier: release, packages: list("integration/e2e"), tests: "^TestSinkRestore_RealKafka$", variant: true,
		needs: list("programs", "kafka"), env: list("HOLDFAST_TEST_RESTORES=1"),
	},
	{
		name: "large-state", tier: release, packages: list("integration/e2e/backends"), tests: "^TestBackends_LargerThanMemory$",
		needs: list("programs"), env: list("HOLDFAST_TEST_LARGE_STATE=1"), limit: longRun,
	},
	{
		name: "large-state", tier: release, packages: list("integration/e2e/sql"), tests: "^TestLargeState_",
		needs: list("programs", "postgres"), env: list("HOLDFAST_TEST_LARGE_STATE=1", "HOLDFAST_TEST_PATIENCE=30m"), limit: longRun,
	},
	{
		name: "large-state", tier: release, packages: list("integration/e2e/sql"), tests: "^TestExplodingJoin_", variant: true,
		needs: list("programs", "postgres"), env: list("HOLDFAST_TEST_LARGE_STATE=1", "HOLDFAST_TEST_PATIENCE=30m"), limit: longRun,
	},
	{
		name: "large-state", tier: release, packages: list("integration/e2e/sql"), tests: "^TestMemory_", variant: true,
		flags: list("-sql.queries=52", "-sql.memory-seed=1"), env: list("HOLDFAST_TEST_PATIENCE=10m"), needs: list("programs", "postgres"), limit: longRun,
	},
	{
		name: "large-files", tier: release, packages: list("integration/e2e/limits"), tests: "^TestLargeFiles_",
		needs: list("programs", "formats"), env: list("HOLDFAST_TEST_LARGE_FILES=1"), limit: longRun,
	},
	{
		name: "sql", tier: release, packages: list("integration/e2e/operating"), variant: true,
		flags: list("-histories=100", "-seed=100", "-parallel=6"), needs: list("programs", "postgres"), limit: longRun,
	},
	{
		name: "postgres", tier: release, packages: list("integration/e2e/operating"), variant: true, goTest: newestPostgres,
		flags: list("-histories=100", "-seed=200", "-parallel=6"), needs: list("programs"), limit: longRun,
	},
	{name: "sql", tier: release, packages: list("integration/sqlcheck"), tests: "^TestLogic_", variant: true, flags: logicFlags(), needs: list("postgres"), limit: longRun},
	{
		name: "sql", tier: release, packages: list("integration/e2e/sql"), tests: "^TestServe_ViewsComeAndGo", variant: true,
		flags: list("-sql.views=100"), needs: list("programs", "postgres"), limit: longRun,
	},
	{
		name: "sql", tier: release, packages: list("integration/e2e/sql"), tests: "^TestGenerated_", variant: true,
		flags: list("-sql.queries=100"), needs: list("programs", "postgres"), limit: longRun,
	},
	{
		name: "postgres", tier: release, packages: list("integration/e2e/connectors"), tests: "^TestFollow_(Retained|Large)", needs: cluster,
		env: list("HOLDFAST_TEST_POSTGRES_LONG=1"), limit: longRun,
	},
	{
		name: "postgres", tier: release, packages: list("integration/e2e/connectors"), tests: "^TestFollow_Copies", variant: true,
		needs: cluster, env: list("HOLDFAST_TEST_KILLS=30"), limit: longRun,
	},
	{
		name: "postgres", tier: release, packages: list("integration/e2e/connectors"), tests: "^TestFollow_(Copies|Keeps|Life)",
		variant: true, needs: cluster, goTest: newestPostgres,
	},
	{
		name: "postgres", tier: release, packages: list("stateserver/connector/postgres/pgsource"), whole: true, variant: true,
		goTest: newestPostgres, flags: list("-count=1", "-parallel=4"),
	},
	{
		name: "installations", tier: release, packages: list("integration/e2e"), tests: "^Test(Tutorial_Installations|Java_QuickStart)$",
		needs: cluster, env: list("HOLDFAST_TEST_INSTALLATIONS=1", "HOLDFAST_TEST_JAVA_INSTALL=1"),
	},
	{
		name: "generated-long", tier: release, command: "make generated",
		needs: slices.Concat(list("compile", "postgres", "formats"), clients), limit: longRun,
	},
	{
		name: "planted", tier: release, command: "make planted", packages: list("integration/generated"), tests: "^TestFocus_",
		needs: slices.Concat(list("compile", "postgres", "formats"), clients), limit: longRun,
	},
	{
		name: "conformance-planted", tier: release, packages: list("clients/conformance/protocol", "clients/conformance/simple"),
		tests: "^TestPlanted$", needs: clients, env: list("HOLDFAST_TEST_PLANTED=1", "HOLDFAST_TEST_PATIENCE=20s"), limit: longRun,
	},
	{name: "model-full", tier: release, command: "make model-full", inputs: list("docs/internals/model"), limit: longRun},
	{
		name: "packages", tier: release, command: "make test-packages", needs: list("compile"), packages: list("packaging/acceptance"),
		limit: longRun,
	},
}

var manualGroups = []group{
	{
		name: "many-keys", tier: manual, packages: list("integration/e2e"), tests: "^TestQuickStart_TenMillionKeys$", needs: cluster,
		env: list("HOLDFAST_TEST_LARGE_STATE=1", "HOLDFAST_TEST_PATIENCE=10m"), limit: longRun,
	},
	// These write files or measure. Their comments say how to run them.
	{name: "writers", tier: manual, packages: list("compat/stores", "raftstore"), tests: "_Write$"},
	{
		name: "pictures", tier: manual, packages: list("integration/e2e/console"), tests: "^TestConsole_Pictures$",
		needs: list("programs", "python", "browser"), env: list("HOLDFAST_TEST_PICTURES=$PWD/docs/images"),
	},
	{
		name: "measurements", tier: manual, packages: list("integration/e2e/console", "integration/largestate"),
		tests: "^Test(Console_Cost|LargeState)$", needs: list("programs", "browser"), limit: longRun,
	},
	// These need the public test files of each format; see internal/rows/DESIGN.md.
	{name: "public-files", tier: manual, packages: list("internal/rows/..."), tests: "^TestPublic_", needs: list("formats")},
}

// logicFlags names the folder with the files of sqllogictest, if the caller has given one. Those files are not part of the project.
func logicFlags() []string {
	if folder := os.Getenv("HOLDFAST_TEST_SQLLOGIC"); folder != "" {
		return list("-sql.logic=" + folder)
	}
	return nil
}
