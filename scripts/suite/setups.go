package main

import "strings"

// setUp is something that jobs need first: a build, an installation, or a server that all jobs share.
type setUp struct {
	// command is a line for bash. $SCRATCH is a directory that is removed after the run, and $GO_PACKAGES has the packages that the
	// jobs need compiled.
	command string
	needs   []string
	// env is for the jobs that need the set-up. $PWD is the top of the repository.
	env []string
	// address is the variable that gets what the command prints. If the caller has set it, the command does not run.
	address string
	stop    string
}

var setUps = map[string]setUp{
	"compile": {command: "make compile"},
	"programs": {
		command: "make build-programs", needs: []string{"compile"},
		env: []string{"HOLDFAST_TEST_BIN=$PWD/bin"},
	},
	"race":            {command: "make compile CGO_ENABLED=1 GO_PACKAGES='-race ./" + strings.Join(concurrentPackages, " ./") + "'"},
	"crash points":    {command: "make compile GO_TAGS=crashpoints GO_PACKAGES='./cmd/holdfastd ./integration/chaos/operator'", needs: []string{"compile"}},
	"interpreter":     {command: "make compile GO_PACKAGES=./integration/generated/interpreters/go", needs: []string{"compile"}},
	"python":          {command: "make venv-python"},
	"java":            {command: "make -C clients/java build"},
	"typescript":      {command: "make -C clients/typescript build"},
	"recipes":         {command: "make -C examples", needs: []string{"python", "java", "typescript"}},
	"formats":         {command: "make venv-formats"},
	"migrations":      {command: "make venv-migrations"},
	"postgres":        {command: "make postgres"},
	"newest postgres": {command: "scripts/postgres-newest.sh true"},
	"extensions":      {command: "scripts/postgres-newest.sh --extensions true", needs: []string{"newest postgres"}},
	"buf":             {command: "make build/tools/buf"},
	"linter":          {command: "make build/tools/golangci-lint"},
	"browser":         {command: "integration/e2e/console/install.sh"},
	"debezium":        {command: "integration/debezium/debezium.sh"},
	"apicurio":        {command: "integration/apicurio/apicurio.sh"},

	"next source":   {command: `rm -rf build/next-source && scripts/overlay.sh "$PWD/build/next-source" next-release`},
	"next release":  {command: "make build-next", needs: []string{"compile"}},
	"first release": {command: "make build-released", needs: []string{"compile"}},
	"last release": {
		command: "make build-last-release", needs: []string{"compile"},
		env: []string{"HOLDFAST_TEST_RELEASE=$PWD/build/last-release"},
	},

	"kafka": {
		command: "integration/kafka/kafka.sh up --port free --dir $SCRATCH/kafka --small", address: "HOLDFAST_TEST_KAFKA",
		stop: "integration/kafka/kafka.sh down --dir $SCRATCH/kafka --hard 2>/dev/null",
	},
	"s3": {
		command: "integration/s3/s3.sh up --dir $SCRATCH/s3", address: "HOLDFAST_TEST_S3",
		env:  []string{"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=secretsecret"},
		stop: "integration/s3/s3.sh down --dir $SCRATCH/s3 --hard 2>/dev/null",
	},
	"hdfs": {
		command: "integration/hdfs/hdfs.sh up --dir $SCRATCH/hdfs", address: "HOLDFAST_TEST_HDFS",
		stop: "integration/hdfs/hdfs.sh down --dir $SCRATCH/hdfs --hard 2>/dev/null",
	},
}
