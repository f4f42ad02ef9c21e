package acceptance

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// pod is one that the kubelet runs.
type pod struct {
	corev1.Pod
	k *kubelet
	host
	// containers begin with the sidecars.
	containers []*container
	// main is what the last of them runs in.
	main atomic.Pointer[confinement]

	terminating, killed context.Context
	terminate, sigkill  context.CancelFunc
	done                chan struct{}
}

type container struct {
	corev1.Container
	box     confinement
	args    []string
	process *process
	// next is when it is started again.
	next           time.Time
	started, ready bool
	probes         map[*corev1.Probe]*probing
}

// probing is how a probe has gone.
type probing struct {
	why      string // the last one failed
	next     time.Time
	failures int32
}

func (k *kubelet) startPod(listed corev1.Pod) *pod {
	p := &pod{Pod: listed, k: k, host: newHost(), done: make(chan struct{})}
	p.killed, p.sigkill = context.WithCancel(context.Background())
	p.terminating, p.terminate = context.WithCancel(p.killed)
	go func() {
		defer close(p.done)
		if err := p.run(); err != nil {
			k.t.Errorf("pod %s: %v", p.Name, err)
		}
	}()
	return p
}

func (p *pod) kill() {
	p.sigkill()
	<-p.done
}

func (p *pod) run() error {
	if err := p.plug(); err != nil {
		return err
	}
	defer p.unplug()
	if err := p.prepare(); err != nil {
		return err
	}
	reported := ""
	for tick := time.Tick(200 * time.Millisecond); p.terminating.Err() == nil; {
		ready, err := p.step()
		if err != nil {
			return err
		}
		if fmt.Sprint(ready) != reported && p.report(ready) == nil {
			reported = fmt.Sprint(ready)
		}
		select {
		case <-tick:
		case <-p.terminating.Done():
		}
	}
	p.stop()
	if p.killed.Err() != nil {
		return nil
	}
	return p.k.api.call(http.MethodDelete, p.k.path("pods", p.Name), object{"gracePeriodSeconds": 0, "preconditions": object{"uid": p.UID}}, nil)
}

// step starts and probes the containers. None starts before the sidecars have.
func (p *pod) step() (ready bool, err error) {
	ready = true
	for _, c := range p.containers {
		if c.process != nil && c.process.ended() {
			c.process, c.started, c.ready, c.next = nil, false, false, time.Now().Add(5*time.Second)
		}
		if c.process == nil && time.Now().After(c.next) {
			c.probes = map[*corev1.Probe]*probing{}
			if c.process, err = start(c.box.command(c.args...), filepath.Join(p.k.logs, p.Name+"."+c.Name+".log")); err != nil {
				return false, err
			}
		}
		if c.process != nil {
			p.probeContainer(c)
		}
		ready = ready && c.ready
		if !c.started && c.RestartPolicy != nil {
			break
		}
	}
	return ready, nil
}

func (p *pod) probeContainer(c *container) {
	probe := c.LivenessProbe
	if !c.started {
		probe = c.StartupProbe
	}
	passed, failed := p.probe(c, probe)
	if failed {
		p.k.t.Errorf("%s of %s is killed because its probe of %s fails", c.Name, p.Name, probe.HTTPGet.Path)
		c.process.kill()
	}
	c.started = c.started || passed
	if c.started {
		passed, failed = p.probe(c, c.ReadinessProbe)
		if c.ready && failed {
			p.k.t.Logf("%s of %s is no longer ready: %s", c.Name, p.Name, c.probes[c.ReadinessProbe].why)
		}
		c.ready = passed || c.ready && !failed
	}
}

// probe asks if it is time to. A probe has failed when it has as many times in a row as it allows.
func (p *pod) probe(c *container, probe *corev1.Probe) (passed, failed bool) {
	if probe == nil {
		return true, false
	}
	if c.probes[probe] == nil {
		c.probes[probe] = &probing{}
	}
	state := c.probes[probe]
	if time.Now().Before(state.next) {
		return false, false
	}
	state.next = time.Now().Add(time.Duration(probe.PeriodSeconds) * time.Second)
	port := probe.HTTPGet.Port.IntVal
	for _, named := range c.Ports {
		if named.Name == probe.HTTPGet.Port.StrVal {
			port = named.ContainerPort
		}
	}
	client := http.Client{Timeout: time.Duration(probe.TimeoutSeconds) * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	answer, err := client.Get(fmt.Sprintf("http://%s:%d%s", p.ip, port, probe.HTTPGet.Path))
	state.why = fmt.Sprint(err)
	if err == nil {
		defer answer.Body.Close()
		if answer.StatusCode < 400 {
			state.failures = 0
			return true, false
		}
		body, _ := io.ReadAll(answer.Body)
		state.why = string(body)
	}
	state.failures++
	return false, state.failures >= probe.FailureThreshold
}

func (p *pod) report(ready bool) error {
	condition := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.Now()}
	if ready {
		condition.Status = corev1.ConditionTrue
	}
	status := object{"phase": corev1.PodRunning, "podIP": p.ip, "podIPs": []corev1.PodIP{{IP: p.ip}}, "conditions": []corev1.PodCondition{condition}}
	return p.k.api.call(http.MethodPatch, p.k.path("pods", p.Name+"/status"), object{"metadata": object{"uid": p.UID}, "status": status}, nil)
}

// stop ends the containers, the sidecars last. The address is gone before a pod is killed, so nobody is told of that.
func (p *pod) stop() {
	grace := time.After(time.Duration(*p.Spec.TerminationGracePeriodSeconds) * time.Second)
	for _, c := range slices.Backward(p.containers) {
		if c.process == nil {
			continue
		}
		if p.killed.Err() == nil {
			c.process.signal(syscall.SIGTERM)
		}
		select {
		case <-c.process.done:
		case <-p.killed.Done():
			p.unplug()
		case <-grace:
			p.k.t.Errorf("%s of %s does not end on SIGTERM", c.Name, p.Name)
			grace = time.After(0)
		}
		c.process.kill()
	}
}

// prepare makes the volumes and the containers.
func (p *pod) prepare() error {
	dir := filepath.Join(p.k.dir, string(p.UID))
	if err := os.Mkdir(dir, 0o755); err != nil {
		return err
	}
	system, err := p.systemFiles(dir)
	if err != nil {
		return err
	}
	volumes := map[string]string{}
	for _, v := range p.Spec.Volumes {
		if volumes[v.Name], err = p.volume(v, filepath.Join(dir, "volume-"+v.Name)); err != nil {
			return fmt.Errorf("volume %s: %w", v.Name, err)
		}
	}
	for _, spec := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		c := &container{Container: spec, box: p.k.image.container(filepath.Join(dir, "scratch"))}
		c.box.Network, c.box.Hostname, c.box.Mounts = p.network, p.Name, slices.Clone(system)
		for _, m := range spec.VolumeMounts {
			c.box.Mounts = append(c.box.Mounts, mount{volumes[m.Name], m.MountPath, m.ReadOnly})
		}
		p.secure(c)
		if err := p.commandLine(c); err != nil {
			return err
		}
		p.containers = append(p.containers, c)
	}
	p.main.Store(&p.containers[len(p.containers)-1].box)
	return os.Mkdir(filepath.Join(dir, "scratch"), 0o755)
}
