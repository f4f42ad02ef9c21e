package acceptance

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// rollout is a cluster of three pods that run nowhere: the test says which are ready, and Kubernetes' controller replaces them.
type rollout struct {
	t         *testing.T
	api       *controlPlane
	namespace string
}

func (r rollout) helm(verb string, flags ...string) string {
	r.t.Helper()
	said := run(r.t, append([]string{"helm", "--namespace", r.namespace, verb, "holdfast", clusterChart(r.t)}, flags...)...)
	until(r.t, "the controller to act", func() error {
		var set appsv1.StatefulSet
		check(r.t, r.api.call(http.MethodGet, "/apis/apps/v1/namespaces/"+r.namespace+"/statefulsets/holdfast", nil, &set))
		return unless(set.Status.ObservedGeneration == set.Generation, "it has seen generation %d", set.Status.ObservedGeneration)
	})
	return said
}

func (r rollout) path(pod int) string {
	return fmt.Sprintf("/api/v1/namespaces/%s/pods/holdfast-%d", r.namespace, pod)
}

// runs waits until a pod has the image of a tag, and makes it ready or not.
func (r rollout) runs(pod int, tag string, ready corev1.ConditionStatus) {
	r.t.Helper()
	until(r.t, fmt.Sprintf("pod %d to have the tag %s", pod, tag), func() error { return r.has(pod, tag) })
	conditions := []corev1.PodCondition{{Type: corev1.PodReady, Status: ready, LastTransitionTime: metav1.Now()}}
	check(r.t, r.api.call(http.MethodPatch, r.path(pod)+"/status", object{"status": object{"phase": corev1.PodRunning, "conditions": conditions}}, nil))
}

func (r rollout) has(pod int, tag string) error {
	var p corev1.Pod
	if err := r.api.call(http.MethodGet, r.path(pod), nil, &p); err != nil {
		return err
	}
	return unless(strings.HasSuffix(p.Spec.Containers[0].Image, ":"+tag), "pod %d has %s, want the tag %s", pod, p.Spec.Containers[0].Image, tag)
}

func TestUpgrade_StopsNoSecondNode(t *testing.T) {
	api, err := startControlPlane()
	check(t, err)
	// Helm 3 patches objects, and Helm 4 has the server apply them.
	for _, serverSide := range []string{"false", "true"} {
		t.Run("server-side="+serverSide, func(t *testing.T) {
			const up, down, hold = corev1.ConditionTrue, corev1.ConditionFalse, "ON HOLD"
			r := rollout{t, api, "upgrade-" + serverSide}
			upgrade := func(tag string) string { return r.helm("upgrade", "--reuse-values", "--set=image.tag="+tag) }
			r.helm("install", "--create-namespace", "--server-side="+serverSide, withImage, "--set=image.tag=first,nodes.minReadySeconds=0")
			r.runs(0, "first", down)
			r.runs(1, "first", up)
			r.runs(2, "first", up)

			said := upgrade("second")
			check(t, r.has(2, "first"))
			check(t, r.has(1, "first"))
			contains(t, said, hold, "delete pod holdfast-0")
			check(t, api.call(http.MethodDelete, r.path(0), nil, nil))
			r.runs(0, "second", up)
			if said := upgrade("second"); strings.Contains(said, hold) {
				t.Fatalf("all pods are ready, and Helm says:\n%s", said)
			}
			r.runs(2, "second", up)
			r.runs(1, "second", up)

			// An upgrade that breaks the last pod is repaired by the next one.
			upgrade("broken")
			r.runs(2, "broken", down)
			upgrade("third")
			for _, pod := range []int{2, 1, 0} {
				r.runs(pod, "third", up)
			}
		})
	}
}
