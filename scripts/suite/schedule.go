package main

import (
	"context"
	"slices"
	"time"
)

// task is a job or a set-up, as the schedule sees it.
type task struct {
	// setUp is the name by which other tasks need this one.
	setUp      string
	needs      []string
	lock       string
	background bool
	run        func(context.Context) result
}

// tasksOf returns the set-ups that the jobs need, and then the jobs.
func tasksOf(jobs []*job, r *runner) []*task {
	var preparing, testing []*task
	var add func(name string)
	add = func(name string) {
		if slices.ContainsFunc(preparing, func(t *task) bool { return t.setUp == name }) {
			return
		}
		s := setUps[name]
		for _, earlier := range s.needs {
			add(earlier)
		}
		run := func(ctx context.Context) result { return r.runSetUp(ctx, name) }
		preparing = append(preparing, &task{setUp: name, needs: s.needs, run: run})
	}
	for _, j := range jobs {
		needs := j.group.needs
		if j.group.command == "" && r.flags.tests == nil {
			needs = append([]string{"compile"}, needs...)
		}
		for _, name := range needs {
			add(name)
		}
		run := func(ctx context.Context) result { return r.runJob(ctx, j) }
		t := &task{needs: needs, lock: j.group.lock, background: j.group.background, run: run}
		testing = append(testing, t)
	}
	return append(preparing, testing...)
}

// schedule runs the tasks, each as early in the list as its needs, its lock and the lanes allow.
// A failure stops only the tasks that need the failed set-up.
func schedule(ctx context.Context, tasks []*task, l *lanes, p *report) {
	type ending struct {
		task   *task
		result result
	}
	waiting := slices.Clone(tasks)
	var running []*task
	done := map[string]bool{}
	endings := make(chan ending)
	isReady := func(t *task) bool {
		locked := t.lock != "" && slices.ContainsFunc(running, func(other *task) bool { return other.lock == t.lock })
		return !locked && !slices.ContainsFunc(t.needs, func(name string) bool { return !done[name] })
	}
	looks := time.NewTicker(lookEvery)
	defer looks.Stop()
	l.hasIdleCore()
	oneMore := false
	for {
		taken := lanesOf(running)
		hasRoom := taken < l.least || (oneMore && taken < l.most)
		oneMore = false
		mayStart := func(t *task) bool { return isReady(t) && (hasRoom || t.background) }
		if i := slices.IndexFunc(waiting, mayStart); i >= 0 && ctx.Err() == nil {
			t := waiting[i]
			waiting = slices.Delete(waiting, i, i+1)
			running = append(running, t)
			go func() { endings <- ending{t, t.run(ctx)} }()
			continue
		}
		if len(running) == 0 {
			p.notRun = len(waiting)
			return
		}
		select {
		case e := <-endings:
			running = slices.DeleteFunc(running, func(t *task) bool { return t == e.task })
			done[e.task.setUp] = len(e.result.failures) == 0
			p.ended(e.result)
		case <-looks.C:
			oneMore = l.hasIdleCore()
		}
	}
}

// lanesOf returns how many lanes the tasks take.
func lanesOf(tasks []*task) (taken int) {
	for _, t := range tasks {
		if !t.background {
			taken++
		}
	}
	return taken
}
