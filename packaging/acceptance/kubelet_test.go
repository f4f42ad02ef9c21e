package acceptance

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// kubelet runs the pods of a namespace as they are written, from the contents of the image, each in a network namespace with an
// address that no pod had before. Every image is Holdfast's. It does not limit resources.
type kubelet struct {
	t         *testing.T
	api       *controlPlane
	image     *image
	namespace string
	// dir has the volumes.
	dir, logs string

	mu   sync.Mutex
	pods map[types.UID]*pod
	// placed counts the pods that were given a machine.
	placed int
	// mostDown is the largest number of nodes with a vote that were not ready at a time.
	mostDown int
}

func startKubelet(t *testing.T, api *controlPlane, namespace string) *kubelet {
	image, err := unpackImage()
	check(t, err)
	k := &kubelet{t: t, api: api, image: image, namespace: namespace, dir: t.TempDir(), logs: logDirectory(t), pods: map[types.UID]*pod{}}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for tick := time.Tick(500 * time.Millisecond); ctx.Err() == nil; <-tick {
			if err := k.sync(); err != nil {
				t.Log("kubelet:", err)
			}
		}
	})
	t.Cleanup(func() {
		cancel()
		running.Wait()
		k.killAll()
	})
	return k
}

func (k *kubelet) path(kind, name string) string {
	if name != "" {
		kind += "/" + name
	}
	return "/api/v1/namespaces/" + k.namespace + "/" + kind
}

func (k *kubelet) sync() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	var list corev1.PodList
	if err := k.api.call(http.MethodGet, k.path("pods", ""), nil, &list); err != nil {
		return err
	}
	maps.DeleteFunc(k.pods, func(uid types.UID, p *pod) bool {
		gone := !slices.ContainsFunc(list.Items, func(listed corev1.Pod) bool { return listed.UID == uid })
		if gone {
			p.kill()
		}
		return gone
	})
	down := 0
	for _, listed := range list.Items {
		p := k.pods[listed.UID]
		switch {
		case listed.Spec.NodeName == "":
			if err := k.place(listed); err != nil {
				return err
			}
		case p == nil:
			k.pods[listed.UID] = k.startPod(listed)
		case listed.DeletionTimestamp != nil:
			p.terminate()
		}
		if listed.Labels["app.kubernetes.io/component"] == "node" && !isReady(listed) {
			down++
		}
	}
	k.mostDown = max(k.mostDown, down)
	return nil
}

func isReady(p corev1.Pod) bool {
	return p.DeletionTimestamp == nil && slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// place stands in for the scheduler: machines take turns, but for the pods of a DaemonSet.
func (k *kubelet) place(p corev1.Pod) error {
	k.placed++
	machine := machines[k.placed%len(machines)]
	if p.OwnerReferences[0].Kind == "DaemonSet" {
		machine = p.Spec.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms[0].MatchFields[0].Values[0]
	}
	return k.api.call(http.MethodPost, k.path("pods", p.Name+"/binding"), object{"metadata": object{"name": p.Name}, "target": object{"name": machine}}, nil)
}

// killAll ends every pod at once, with SIGKILL.
func (k *kubelet) killAll() {
	var killing sync.WaitGroup
	for _, p := range k.pods {
		killing.Go(p.kill)
	}
	killing.Wait()
}

// loseAll is the loss of all machines but for their volumes: the pods that replace the killed ones have other addresses.
func (k *kubelet) loseAll() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.killAll()
	check(k.t, k.api.call(http.MethodDelete, k.path("pods", ""), object{"gracePeriodSeconds": 0}, nil))
}

// takeMostDown returns how many nodes were down at a time since the last call.
func (k *kubelet) takeMostDown() (n int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	n, k.mostDown = k.mostDown, 0
	return n
}

// exec is `kubectl exec`.
func (k *kubelet) exec(name string, args ...string) (string, error) {
	k.mu.Lock()
	var box *confinement
	for _, p := range k.pods {
		if p.Name == name {
			box = p.main.Load()
		}
	}
	k.mu.Unlock()
	if box == nil {
		return "", fmt.Errorf("the pod %s does not run", name)
	}
	return box.try(args...)
}
