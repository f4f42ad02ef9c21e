//go:build full

package e2e

import (
	"cmp"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/integration/kafka"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// sqlReader enters the SQL examples of one page.
type sqlReader struct {
	t        *testing.T
	db       *postgrestest.Server
	kafka    *kafka.Cluster
	registry *registrytest.Registry
	// `cluster` is nil until an example needs it.
	cluster *harness.Cluster
	serving bool
	// `topics` maps the page's names of topics to those of this run.
	topics map[string]string
	// `declared` has the declarations of the page's scripts so far.
	declared string
	queries  int
}

func newSQLReader(t *testing.T) *sqlReader {
	r := &sqlReader{t: t, db: postgrestest.StartLogical(t), kafka: kafka.Shared(t), registry: registrytest.Start(t), topics: map[string]string{}}
	r.db.UseLocale(postgrestest.English)
	return r
}

var (
	topicOption   = regexp.MustCompile(`topic(?:" =)? '[^']+`)
	statementEnd  = regexp.MustCompile(`(?m); *(--.*)?$`)
	servedName    = regexp.MustCompile(`\bholdfast\.\w`)
	declaration   = regexp.MustCompile(`^(SET|IMPORT|CREATE (SERVER|FOREIGN|FUNCTION|VIEW))\b`)
	foreignTable  = regexp.MustCompile(`CREATE FOREIGN TABLE (\w+)`)
	bareQuery     = regexp.MustCompile(`^(SELECT|WITH|TABLE)\b`)
	scriptResult  = regexp.MustCompile(`(?m)^(?:CREATE MATERIALIZED VIEW|INSERT INTO) (\w+)`)
	scriptAddress = regexp.MustCompile(`postgres://[^']+`)
)

func (r *sqlReader) run(b *block) {
	r.t.Log(b.place)
	switch {
	case b.language == "json":
		r.registry.Register(r.topic(b.mark)+"-value", "AVRO", b.text)
	case b.isScript():
		r.runScript(b)
	default:
		r.runInPsql(b)
	}
}

func (r *sqlReader) topic(name string) string {
	if r.topics[name] == "" {
		r.topics[name] = r.kafka.Topic(name, 1)
	}
	return r.topics[name]
}

// `statements` splits a block at the semicolons that end a line, and puts in this run's servers, password and topics.
func (r *sqlReader) statements(b *block) (all []string) {
	text := strings.NewReplacer("kafka:9092", r.kafka.Bootstrap, "https://registry:8081", r.registry.URL,
		"@localhost/", "@"+r.db.Address+"/", "change-me", postgrestest.Password).Replace(b.text)
	text = topicOption.ReplaceAllStringFunc(text, func(option string) string {
		key, name, _ := strings.Cut(option, "'")
		return key + "'" + r.topic(name)
	})
	for _, statement := range statementEnd.Split(text, -1) {
		if statement = strings.TrimSpace(statement); statement != "" {
			all = append(all, statement+";\n")
		}
	}
	return all
}

func (r *sqlReader) runInPsql(b *block) {
	if !r.serving && servedName.MatchString(b.text) {
		r.holdfastSQL(r.db.URL(), "serve")
		r.serving = true
	}
	all := r.statements(b)
	if b.prints == "" {
		r.psql(b, all...)
		return
	}
	last := len(all) - 1
	r.psql(b, all[:last]...)
	harness.Until(r.t, "the output of "+b.place, func() error { return b.compare(r.psql(b, all[last])) })
}

func (r *sqlReader) psql(b *block, statements ...string) string {
	url := r.db.URL()
	if b.mark == "superuser" {
		url = strings.Replace(url, "app@", "postgres@", 1)
	}
	cmd := exec.CommandContext(r.t.Context(), r.db.Program("psql"), "-X", "-v", "ON_ERROR_STOP=1", url)
	cmd.Env = []string{"PGPASSWORD=" + postgrestest.Password, "PGCLIENTENCODING=UTF8"}
	cmd.Stdin = strings.NewReader(strings.Join(statements, ""))
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.t.Fatalf("%s: %v\n%s", b.place, err, out)
	}
	return string(out)
}

// `script` returns a whole script for a block. If the block only declares, the script reads the last foreign table so far.
func (r *sqlReader) script(b *block) string {
	var actions string
	for _, statement := range r.statements(b) {
		switch {
		case declaration.MatchString(statement):
			r.declared += statement
		case bareQuery.MatchString(statement):
			actions += r.viewOf(statement)
		default:
			actions += statement
		}
	}
	if tables := foreignTable.FindAllStringSubmatch(r.declared, -1); actions == "" && len(tables) > 0 {
		actions = r.viewOf("TABLE " + tables[len(tables)-1][1])
	}
	return r.declared + actions
}

// viewOf turns a bare query, which would never end, into a view. Like the query, the view may not leave its work to the database.
func (r *sqlReader) viewOf(query string) string {
	r.queries++
	return fmt.Sprintf("CREATE MATERIALIZED VIEW query_%d WITH (mode = 'incremental') AS %s", r.queries, query)
}

func (r *sqlReader) runScript(b *block) {
	script := r.script(b)
	url := cmp.Or(scriptAddress.FindString(script), r.db.URL()) // a script that names a user runs as that user
	if err := b.compare(r.holdfastSQL(url, "-c", script)); err != nil {
		r.t.Errorf("%s: %v", b.place, err)
	}
	result := scriptResult.FindStringSubmatch(script)
	if result == nil {
		return
	}
	r.cluster.WaitJob(result[1], "a current result", func(d *holdfastv1.JobDescription) error {
		if s := d.GetSummary(); s.GetLatestCompletedCheckpoint() == 0 || s.GetResults().GetState() != "current" {
			return fmt.Errorf("%s: %v", b.place, s)
		}
		return nil
	})
}

func (r *sqlReader) holdfastSQL(url string, args ...string) string {
	if r.cluster == nil {
		r.cluster = harness.Processes(r.t, harness.Options{Size: 1, Env: []string{"HOLDFAST_SECRET_PG=" + postgrestest.Password}})
	}
	flags := []string{"--database", url, "--password", "${env:HOLDFAST_SECRET_PG}", "--set", "execution.checkpointing.dir=" + r.cluster.CheckpointDir("page")}
	return r.cluster.CommandLine().Must(slices.Concat([]string{"sql"}, args, flags)...)
}
