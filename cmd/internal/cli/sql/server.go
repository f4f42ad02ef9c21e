package sql

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/cmd/internal/cli/core"
	"github.com/holdfast-io/holdfast/cmd/internal/connect"
	"github.com/holdfast-io/holdfast/cmd/internal/exit"
	"github.com/holdfast-io/holdfast/cmd/internal/jobs"
	"github.com/holdfast-io/holdfast/cmd/internal/nodes"
	"github.com/holdfast-io/holdfast/cmd/internal/render"
	"github.com/holdfast-io/holdfast/internal/backoff"
	"github.com/holdfast-io/holdfast/internal/readiness"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
)

const (
	servePoll = 2 * time.Second
	// A job that has failed or is suspended is submitted again after pauses from firstRevival to lastRevival.
	firstRevival, lastRevival = 10 * time.Second, 5 * time.Minute
	// silenceLimit is how long the private node may give no answer. The command then ends, so that its supervisor restarts both.
	silenceLimit = 5 * time.Minute
	// mostRebuilds is how often the command replaces a damaged node. More damage points to a broken disk.
	mostRebuilds = 3
)

// server runs a served job on a private node.
type server struct {
	*command
	request *holdfastv1.SubmitSqlRequest
	cluster *connect.Cluster
	healthy atomic.Bool
	// `said` is the last line that `say` has printed.
	said string
}

// serve returns nil when it is interrupted.
func (s *server) serve(ctx context.Context) error {
	probe, err := readiness.Open(os.Getenv(readiness.FileVariable), os.Getenv(readiness.AddressVariable), s.healthy.Load)
	if err != nil {
		return exit.Errorf(exit.Usage, "%w", err)
	}
	defer probe.Close()
	dir := core.PrivateDir("sql-" + s.name)
	for rebuilds := 0; ; {
		err := s.withPrivateNode(ctx, dir, servedCache, s.runJob)
		s.isDamaged = errors.Is(err, nodes.ErrDamaged) && rebuilds < mostRebuilds
		if s.isDamaged {
			s.say("%v", err)
			s.say("the damaged state is deleted, and the views are rebuilt from the database")
			rebuilds++
			continue
		}
		if errors.Is(err, core.ErrPrivateNodeInUse) {
			s.healthy.Store(true)
			s.say("another command is using %s; this one waits as a standby", dir)
			err = jobs.Pause(ctx, servePoll)
		}
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// say prints a line unless it repeats the last one.
func (s *server) say(format string, args ...any) {
	if line := fmt.Sprintf(format, args...); line != s.said {
		s.said = line
		s.Note("%s", render.Printable(stamped(time.Now(), line)))
	}
}

func (s *server) runJob(ctx context.Context) (err error) {
	s.healthy.Store(false)
	if s.cluster, _, err = s.Open(); err != nil {
		return err
	}
	defer s.cluster.Close()
	answer, err := s.start(ctx)
	s.leavesNothing = s.leavesNothing && exit.CodeOf(err) == exit.Refused // after other errors the job may exist
	if err != nil {
		return err
	}
	s.printWarnings(answer)
	if err := s.printOutcome(answer); err != nil {
		return err
	}
	var seen viewStates
	err = s.watch(ctx, &seen)
	if len(seen.views) > 0 {
		s.Note("the views have stopped. Their replication slot retains WAL, which grows until they are served again, " +
			"or until you run this command with --remove")
	}
	return err
}

// start submits the job, and waits for a database that is away. A refusal is final only if the database was there both before and after it.
func (s *server) start(ctx context.Context) (*holdfastv1.SubmitSqlResponse, error) {
	for wasThere := false; ; {
		answer, refusal, err := trySubmit(ctx, s.cluster, s.request)
		if err == nil || ctx.Err() != nil {
			return answer, err
		}
		cause := absence(ctx, s.request.GetDatabase())
		if cause == "" && wasThere {
			return nil, s.refuseOr(refusal, err)
		}
		if wasThere = cause == ""; wasThere {
			continue
		}
		s.say("waiting for the database: %s", cause)
		if err := jobs.Pause(ctx, servePoll); err != nil {
			return nil, err
		}
	}
}

// absence says why a database accepts no session now, but may later. It returns "" if the database is there, or if waiting would not help.
func absence(ctx context.Context, properties map[string]string) string {
	database, err := postgres.DatabaseOf(properties)
	if err != nil {
		return ""
	}
	config, err := database.Config(&connector.Env{AllowNoLogin: true})
	if err != nil {
		return ""
	}
	session, err := pgconn.ConnectConfig(ctx, config)
	if err == nil {
		_ = session.Close(ctx) // it has done nothing
		return ""
	}
	if cause, lasting := postgres.CauseOf(err); !lasting {
		return cause
	}
	return ""
}

// watch prints the changes of the views' states, and keeps the job running unless a user ends it.
func (s *server) watch(ctx context.Context, seen *viewStates) error {
	revivals := backoff.New(firstRevival, lastRevival)
	answered, ran, pause := time.Now(), time.Now(), revivals.Next()
	revived := ran
	var news viewNews
	for jobs.Pause(ctx, servePoll) == nil {
		job, err := summaryOf(ctx, s.cluster, s.name)
		s.healthy.Store(err == nil && ailment(job) == "")
		if err != nil && time.Since(answered) > silenceLimit {
			return err
		}
		if err != nil {
			continue
		}
		answered = time.Now()
		for _, line := range news.update(job.GetResults(), answered) {
			s.Note("%s", render.Printable(line))
		}
		for _, line := range seen.update(job.GetResults(), answered) {
			s.Note("%s", render.Printable(stamped(answered, line)))
		}
		switch status := job.GetStatus(); {
		case job == nil, status == holdfastv1.JobStatus_JOB_STATUS_FAILED, status == holdfastv1.JobStatus_JOB_STATUS_SUSPENDED:
			if time.Since(ran) >= pause {
				s.revive(ctx)
				revived, ran, pause = time.Now(), time.Now(), revivals.Next()
			}
		case jobs.Ended(status):
			return exit.Errorf(exit.Failure, "the job was stopped or cancelled; the same command continues it")
		default:
			if ran = time.Now(); ran.Sub(revived) > lastRevival {
				revivals.Reset()
				pause = revivals.Next()
			}
		}
	}
	return ctx.Err()
}

func (s *server) revive(ctx context.Context) {
	s.request.Rebuild = false
	s.request.RequestId = jobs.RequestID()
	if _, _, err := trySubmit(ctx, s.cluster, s.request); err != nil && ctx.Err() == nil {
		s.say("the job cannot continue yet: %v", err)
	}
}
