package acceptance

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

const jobName = "Word count"

// site is a namespace with a cluster named holdfast, and a job in the release count.
type site struct {
	*kubelet
	services *services
	counts   *counts
}

// newSite makes a namespace that admits only pods of a level of the Pod Security Standards.
func newSite(t *testing.T, namespace, level string) *site {
	t.Parallel()
	services, err := startServices()
	check(t, err)
	api := services.api
	check(t, api.call(http.MethodPost, "/api/v1/namespaces", object{"metadata": object{"name": namespace, "labels": object{"pod-security.kubernetes.io/enforce": level}}}, nil))
	s := &site{counts: startCounts(t, namespace), kubelet: startKubelet(t, api, namespace), services: services}
	// In the place of S3 there is a volume that all nodes share.
	s.kubectl("create", "secret", "generic", "holdfast-s3", "--from-literal=AWS_ACCESS_KEY_ID=unused")
	check(t, api.call(http.MethodPost, s.path("persistentvolumeclaims", ""), object{
		"metadata": object{"name": "checkpoints"}, "spec": object{"accessModes": []string{"ReadWriteMany"}, "resources": object{"requests": object{"storage": "1Gi"}}},
	}, nil))
	return s
}

var (
	checkpointsVolume = []object{{"name": "checkpoints", "persistentVolumeClaim": object{"claimName": "checkpoints"}}}
	checkpointsMount  = []object{{"name": "checkpoints", "mountPath": "/checkpoints"}}
	// onDisk keeps the state of a job on the nodes that host it.
	onDisk = object{"state.backend.type": "rocksdb", "execution.checkpointing": object{"interval": "1 s", "dir": "file:///checkpoints"}}
)

func (s *site) kubectl(args ...string) string {
	s.t.Helper()
	return run(s.t, append([]string{"kubectl", "--namespace", s.namespace}, args...)...)
}

func (s *site) helm(args ...string) {
	s.t.Helper()
	run(s.t, append([]string{"helm", "--namespace", s.namespace}, args...)...)
}

// installCluster does not wait for it.
func (s *site) installCluster(flags ...string) {
	s.t.Helper()
	values := jsonFile(s.t, object{
		"volumes": checkpointsVolume, "volumeMounts": checkpointsMount, "nodes": object{"minReadySeconds": 2},
		// All pods share this machine's cores with whatever else it does.
		"config": object{"storage.allowed-roots": "file:///checkpoints", "raft.heartbeat-timeout": "1 s", "raft.log-store-deadline": "1 min", "stand-by-time": "5 s"},
	})
	s.helm(slices.Concat([]string{"install", "holdfast", clusterChart(s.t), withImage}, flags, []string{"--values", values})...)
}

// installJob runs the checkpoint example, with two subtasks.
func (s *site) installJob(file string, more object) {
	s.t.Helper()
	values := object{"jobName": jobName, "command": []string{"holdfast-example-checkpoint"}, "args": s.counts.arguments(), "parallelism": 2}
	maps.Copy(values, more)
	s.helm("install", "count", jobChart(s.t), example("holdfast-job", file), "--values", jsonFile(s.t, values))
}

func (s *site) upgrade(release, chart, set string) {
	s.t.Helper()
	s.helm("upgrade", release, chart, "--reuse-values", "--set", set)
}

// settle waits until all pods are those of the newest release, and ready.
func (s *site) settle() {
	s.t.Helper()
	for workload := range strings.FieldsSeq(s.kubectl("get", "statefulsets,daemonsets,deployments", "--output=name")) {
		s.kubectl("rollout", "status", workload, fmt.Sprint("--timeout=", 2*patience))
	}
	until(s.t, "all pods", func() (err error) {
		for _, p := range s.listPods() {
			err = errors.Join(err, unless(isReady(p), "%s is not ready", p.Name))
		}
		return err
	})
}

func (s *site) listPods() []corev1.Pod {
	s.t.Helper()
	var list corev1.PodList
	check(s.t, s.api.call(http.MethodGet, s.path("pods", ""), nil, &list))
	return list.Items
}

// holdfast runs the command line in the pod of the first node, and reads its JSON into a value unless that is nil.
func (s *site) holdfast(answer any, args ...string) error {
	out, err := s.exec("holdfast-0", append([]string{"holdfast", "--output=json"}, args...)...)
	if err != nil || answer == nil {
		return err
	}
	return json.Unmarshal([]byte(out), answer)
}

// works waits for pods, cluster and job, and returns the id of the cluster.
func (s *site) works(after string, voters int) string {
	s.t.Helper()
	s.settle()
	var status struct {
		ClusterID string `json:"cluster_id"`
		Members   []member
	}
	until(s.t, "a cluster with a leader and all its nodes after "+after, func() error {
		status.Members = nil
		if err := s.holdfast(&status, "cluster", "status"); err != nil {
			return err
		}
		answering := slices.DeleteFunc(slices.Clone(status.Members), func(m member) bool { return m.Agent || m.Error != "" })
		return unless(len(answering) == voters && slices.ContainsFunc(answering, func(m member) bool { return m.State == "leader" }), "members: %+v", status.Members)
	})
	s.counts.keepUp(s.t, after)
	return status.ClusterID
}

type member struct {
	Name, State, Error string
	Agent              bool
}

// description is a part of `holdfast describe`.
type description struct {
	Generations []struct{ Release, Status string }
	Subtasks    []struct {
		Node string `json:"node_name"`
	} `json:"subtask_list"`
}

// jobIs waits until something holds of the job.
func (s *site) jobIs(what string, holds func(description) bool) {
	s.t.Helper()
	until(s.t, "the job to be "+what, func() error {
		var d description
		if err := s.holdfast(&d, "describe", jobName); err != nil {
			return err
		}
		return unless(holds(d), "%+v", d)
	})
}

// jobRuns waits until the release of an image's tag has the job.
func (s *site) jobRuns(tag string) {
	s.t.Helper()
	s.jobIs("of the image "+tag, func(d description) bool {
		for _, g := range d.Generations {
			if g.Status == "CURRENT" {
				return strings.HasPrefix(g.Release, tag+"-")
			}
		}
		return false
	})
}

// jobIsHostedBy waits until all subtasks are on nodes whose names begin alike.
func (s *site) jobIsHostedBy(prefix string) {
	s.t.Helper()
	s.jobIs("on "+prefix+"*", func(d description) bool {
		for _, subtask := range d.Subtasks {
			if !strings.HasPrefix(subtask.Node, prefix) {
				return false
			}
		}
		return len(d.Subtasks) > 0
	})
}

// lifeCycle leads cluster and job through their first start, a rolling upgrade and the loss of all addresses. After each the subtasks
// are on nodes whose names have a prefix.
func (s *site) lifeCycle(voters int, prefix string) {
	t := s.t
	t.Helper()
	id := s.works("the first start", voters)
	s.jobIsHostedBy(prefix)

	secrets := func() string {
		return s.kubectl("get", "secrets", "--field-selector=type=kubernetes.io/tls", "--output=jsonpath={..data}")
	}
	certificates := secrets()
	s.takeMostDown()
	s.upgrade("holdfast", clusterChart(t), "image.tag=next,nodes.join=true")
	s.works("a rolling upgrade of the cluster", voters)
	if n := s.takeMostDown(); n != 1 {
		t.Errorf("in the upgrade %d nodes were down at a time", n)
	}
	if secrets() != certificates {
		t.Error("the upgrade has replaced certificates")
	}
	s.jobIsHostedBy(prefix)

	s.upgrade("count", jobChart(t), "image.tag=next")
	s.works("an upgrade of the job", voters)
	s.jobRuns("next")
	s.jobIsHostedBy(prefix)

	before := s.listPods()
	s.loseAll()
	until(t, "new pods", func() error { return unless(len(s.listPods()) == len(before), "there are not %d", len(before)) })
	if after := s.works("the loss of all addresses", voters); after != id {
		t.Errorf("the cluster was %s, and is %s", id, after)
	}
	for _, p := range s.listPods() {
		if slices.ContainsFunc(before, func(old corev1.Pod) bool { return old.Status.PodIP == p.Status.PodIP }) {
			t.Errorf("%s is at %s, an address from before", p.Name, p.Status.PodIP)
		}
	}
	s.jobIsHostedBy(prefix)
}
