// Package capture reads PostgreSQL's tables and follows their changes through a replication slot. It makes the records of programs
// itself, and sqlsource makes those of SQL jobs. pgsource/DESIGN.md has the rules.
package capture

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/logins"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/settings"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
)

// Settings are the properties of the source.
type Settings struct {
	postgres.Login
	Mode        string         `key:"scan.startup.mode" default:"initial" choices:"initial,snapshot,latest-offset" doc:"initial takes a snapshot of the tables and then captures their changes (CDC). snapshot only reads the tables, and needs no slot. latest-offset only captures changes."`
	Emit        string         `key:"emit" default:"changes" choices:"changes,inserts" doc:"Whether the values are changes, or the plain rows of the initial snapshot and of inserts."`
	EventTime   string         `key:"event-time" doc:"The column that has the timestamp of each record: an instant, or milliseconds since 1970. Several columns, such as date,time or year,month,day,hour, give a local time in time-zone."`
	Excluded    []string       `key:"exclude-columns" doc:"Columns that the source leaves out, in any of its tables."`
	Unchanged   string         `key:"unchanged-values" default:"auto" choices:"auto,absent,fetch" doc:"Whether a large value that an update has not changed is absent, or fetched from the table. auto fetches it if the program declares the fields of its rows, or filters them."`
	OnUpdate    string         `key:"on-update" default:"stop" choices:"stop,ignore" doc:"What an update does to a source that emits inserts."`
	OnDelete    string         `key:"on-delete" default:"stop" choices:"stop,ignore" doc:"What a delete does to a source that emits inserts."`
	OnTruncate  string         `key:"on-truncate" default:"stop" choices:"stop,ignore" doc:"What happens if a table is truncated, or a partition is truncated, detached or dropped. With ignore, the rows stay downstream."`
	AfterGap    string         `key:"after-gap" default:"auto" choices:"auto,read-again,continue" doc:"Whether the source reads its tables again when you accept a gap. auto does so for changes in the mode initial."`
	Slot        string         `key:"slot.name" doc:"A replication slot of yours, which the source never creates or drops. By default it has its own."`
	Publication string         `key:"publication.name" doc:"A publication of yours, which the source never changes or drops. By default it has its own."`
	ChunkRows   int            `key:"chunk.max-rows" default:"32768" min:"1" max:"1000000" doc:"The most rows that one query of the initial snapshot returns. Chunks of wide rows are smaller."`
	Catalog     time.Duration  `key:"catalog.interval" default:"5 s" min:"10 ms" doc:"How often the source looks in the catalog for changes that the slot does not deliver."`
	Zone        *time.Location `key:"time-zone" doc:"The zone in which a timestamp without a time zone becomes an instant, for event-time or for a field of the program."`
}

// The values of properties, and the limits of a source.
const (
	ModeInitial, modeSnapshot, modeLatest = "initial", "snapshot", "latest-offset"
	EmitInserts                           = "inserts"
	Ignore                                = "ignore"

	// MaxTables limits the tables of a source.
	MaxTables = 100
	// splitTopic names the only split. It does not depend on the tables, so that a new version of the job may change the tables.
	splitTopic = "changes"
)

// Config is a source's validated specification.
type Config struct {
	Settings
	Policy
	Spec     connector.Spec
	env      *connector.Env
	Database postgres.Database
	Rules    Rules
	// TableKeys has the names under which the state knows the tables. They are spec.Topics, except in a separate source.
	TableKeys []string
	// `fields` lists the fields of the program's row type. If the program declares none, takesAnyRow is set.
	fields      rows.Columns
	takesAnyRow bool
	// `name` identifies the source in the database. It names the source's connections, and its own slot and publication.
	name string
	// publishesInserts is set in the copy that stands for the second publication; see `shares`.
	publishesInserts bool
	// Probes is set before the submission has given tables their replica identity.
	Probes bool
}

var slotName = regexp.MustCompile(`^[a-z0-9_]{1,63}$`)

// Parse validates a specification with at most `limit` tables. The caller then sets the rules and the policy.
func Parse(spec connector.Spec, env *connector.Env, limit int) (_ *Config, err error) {
	c := &Config{Spec: spec, env: env, name: NameOf(spec.Owner), TableKeys: spec.Topics}
	if err := settings.Fill(spec.Properties, &c.Settings); err != nil {
		return nil, err
	}
	invalid := func(name string) bool { return name == "" || strings.ContainsRune(name, 0) }
	switch n := len(spec.Topics); {
	case n == 0 || n > limit:
		return nil, fmt.Errorf("the source must have 1 to %d tables, got %d", limit, n)
	case slices.ContainsFunc(spec.Topics, invalid) || strings.ContainsRune(c.Publication, 0):
		return nil, errors.New("the names of the tables and of the publication must not be empty or contain the character U+0000")
	case c.Slot != "" && !slotName.MatchString(c.Slot):
		return nil, errors.New("slot.name must have 1 to 63 lower-case letters, digits and underscores")
	}
	c.Database, err = c.Parse()
	return c, err
}

// NewConfig returns a configuration without tables, which serves only to look at a database. It ignores unknown properties.
func NewConfig(properties map[string]string, env *connector.Env) (_ *Config, err error) {
	c := &Config{env: env, name: "holdfast"}
	if err := settings.Pick(properties, &c.Settings); err != nil {
		return nil, err
	}
	c.Database, err = c.Parse()
	return c, err
}

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// NameOf returns a name that is valid for a slot, shows the job, and differs for every source of every job and cluster.
func NameOf(o connector.Owner) string {
	job := notInName.ReplaceAllString(strings.ToLower(o.JobName), "_")
	return fmt.Sprintf("holdfast_%.32s_%x", job, HashOf(o))
}

// HashOf returns a few bytes that tell sources apart.
func HashOf(o connector.Owner) []byte {
	hash := sha256.Sum256([]byte(o.ClusterID + "\x00" + o.JobName + "\x00" + o.OperatorUID))
	return hash[:6]
}

func (c *Config) bounded() bool { return c.Mode == modeSnapshot }

func (c *Config) slot() string {
	return cmp.Or(c.Slot, c.name)
}

func (c *Config) publication() string {
	return cmp.Or(c.Publication, c.name)
}

// readsAgain reports whether an accepted gap is followed by another reading of the tables.
func (c *Config) readsAgain() bool {
	return c.AfterGap == "read-again" || c.AfterGap == "auto" && c.Mode != modeLatest && c.Emit != EmitInserts
}

// Traits is like [connector.Source.Traits]. The first reading counts as a listing, because its rows are not ordered by time.
func Traits(spec connector.Spec) *holdfastv1.SourceTraits {
	bounded := spec.Properties["scan.startup.mode"] == modeSnapshot
	return &holdfastv1.SourceTraits{
		Bounded:   bounded,
		Untimed:   spec.Properties["event-time"] == "",
		Lists:     true,
		Changes:   !bounded && spec.Properties["emit"] != EmitInserts,
		HoldsSlot: !bounded,
	}
}

// Source returns the source that has this configuration.
func (c *Config) Source() source.Source { return tableSource{c} }

// tableSource implements [source.Stateful].
type tableSource struct{ *Config }

// Spec implements [source.Source].
func (s tableSource) Spec() (source.Spec, error) {
	return source.Spec{Connector: s.Config.Spec.Connector, Topics: s.Config.Spec.Topics, Properties: s.Config.Spec.Properties}, nil
}

// HoldsTime implements [source.Stateful].
func (tableSource) HoldsTime() bool { return true }

// DiscoverSplits implements [source.Source]. It checks the set-up for a new job. A job with state is not refused here, because
// it would end; its reader suspends it instead. Neither is a job that its submission has checked.
func (s tableSource) DiscoverSplits(ctx context.Context, options source.DiscoverOptions) ([]source.Split, error) {
	if !options.Restored && !s.Probed {
		if err := s.checkSetUp(logins.With(ctx, logins.AtOnce)); err != nil {
			if login := s.refusedLogin(err); login != nil {
				s.env.AwaitVerdict(ctx, login)
			}
			return nil, s.refusal(err)
		}
	}
	return []source.Split{{Topic: splitTopic, Resolved: options.ResolveOffsets, Bounded: s.bounded(), StopOffset: math.MaxInt64}}, nil
}

// Open implements [source.Source]. It does no I/O, because checkpoints wait for Open to return.
func (s tableSource) Open(_ context.Context, options source.OpenOptions) (source.Reader, error) {
	if len(options.Splits) == 0 {
		return idleReader{bounded: s.bounded()}, nil
	}
	if !options.CheckpointsEnabled && !s.bounded() {
		return nil, NeedsUser("the source confirms its slot with each checkpoint, but the job takes none; set execution.checkpointing.interval")
	}
	return s.Rules.OpenReader(options)
}
