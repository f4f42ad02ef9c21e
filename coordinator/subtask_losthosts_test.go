package coordinator

import (
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestLostHosts_SuspendAJobThatGetsNowhere(t *testing.T) {
	checkpoints := func(offsets ...int64) func(l *Log, token uint64) {
		return func(l *Log, token uint64) {
			for i, next := range offsets {
				l.Must(Ready(1, token, uint64(i+1), l.Must(Begin("job")).CheckpointId, next))
			}
		}
	}
	for name, c := range map[string]struct {
		version   uint32
		apartMs   int64
		silent    bool
		between   func(l *Log, token uint64)
		suspended bool
	}{
		"no checkpoint":              {8, 1000, true, checkpoints(), true},
		"one before any record":      {8, 1000, true, checkpoints(100), true},
		"an idle job":                {8, 1000, true, checkpoints(100, 100), false},
		"progress":                   {8, 1000, true, func(l *Log, token uint64) { checkpoints(int64(100+token))(l, token) }, false},
		"far apart":                  {8, fatalWithinMs/2 + 1, true, checkpoints(), false},
		"its own processes die":      {8, 1000, false, checkpoints(), false},
		"an earlier cluster version": {7, 1000, true, checkpoints(), false},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t)
			l.M.clusterVersion = c.version
			_, token := l.running(CounterSpec("count"))
			for i := range int64(fatalHosts) {
				if i > 0 {
					token = l.Must(Assign("job", Target(1, token, "a"))).FencingToken
				}
				c.between(l, token)
				lost := Lose(1, token)
				lost.GetLoseSubtask().HostSilent, lost.GetLoseSubtask().TimeMs = c.silent, i*c.apartMs
				l.Must(lost)
			}
			if got := l.M.byID["job"].Reason.GetReason() == holdfastv1.ErrorReason_ERROR_REASON_HOSTS_KEEP_DYING; got != c.suspended {
				t.Errorf("the job is %v: %v", l.M.byID["job"].Status, l.M.byID["job"].Reason)
			}
		})
	}
}

// A node that is back before anybody has missed it counts too, once; all hosts at the same time count as one.
func TestLostHosts_NodesThatStartAgain(t *testing.T) {
	l := NewLog(t)
	l.M.clusterVersion = 8
	l.Must(RegisterHost("node", "0", ""))
	token := l.runningWide(WideSpec(t))
	for _, incarnations := range [][2]string{{"1", "0"}, {"2", "1"}, {"3", "2"}} {
		l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
		l.Must(RegisterHost("node", incarnations[0], incarnations[1]))
		if incarnations[0] != "3" {
			lost := Lose(4, token)
			lost.GetLoseSubtask().HostSilent = true
			l.Must(lost)
			token = l.Must(Assign("job", l.All(WideSubtasks)...)).FencingToken
		}
	}
	l.Status(holdfastv1.JobStatus_JOB_STATUS_SUSPENDED)
	l.Must(ResumeJob(false))
	l.Must(Assign("job", l.All(WideSubtasks)...))
	l.Must(RegisterHost("node", "4", "3"))
	l.Status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
}
