package acceptance

import (
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	certmanagerv1 "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	policyv1 "k8s.io/api/policy/v1"
)

func TestKubernetes_Small(t *testing.T) {
	s := newSite(t, "small", "restricted")
	s.installCluster(example("holdfast", "small"))
	s.installJob("checkpoint", object{"cluster": object{"tls": false}})
	s.lifeCycle(1, "holdfast-0")

	// A version that cannot start gets no pod of the one that works.
	working := s.kubectl("get", "pods", "--selector=app.kubernetes.io/instance=count", "--output=name")
	s.upgrade("count", jobChart(t), "image.tag=broken,args={-no-such-flag}")
	until(t, "the broken version to fail twice", func() error {
		said, _ := try("sh", "-c", `cat "$0"/count-*.log`, s.logs)
		return unless(strings.Count(said, "Usage of") > 2, "it has not")
	})
	s.counts.keepUp(t, "an upgrade to a broken version")
	s.helm("rollback", "count")
	s.settle()
	if now := s.kubectl("get", "pods", "--selector=app.kubernetes.io/instance=count", "--output=name"); now != working {
		t.Errorf("the pods were\n%sand are\n%s", working, now)
	}

	s.helm("rollback", "count", "1")
	s.works("a rollback to the first version", 1)
	s.jobRuns("0.6.0")

	s.upgrade("count", jobChart(t), "parallelism=4")
	s.works("a change of the parallelism", 1)
	s.jobIs("rescaled", func(d description) bool { return len(d.Subtasks) == 4 })
}

func TestKubernetes_Large(t *testing.T) {
	s := newSite(t, "large", "privileged") // for the directory of the agents' socket
	token := rand.Text()
	s.kubectl("create", "secret", "generic", "tokens", "--from-literal=tokens.yaml=[{name: counter, token: "+token+"}]", "--from-literal=token="+token)
	// Without the objects of the Prometheus operator, which is not there.
	s.installCluster(example("holdfast", "large"), "--set=monitoring.podMonitor=false,monitoring.alerts=false,backup.directory=file:///checkpoints/backups,backup.interval=30s",
		"--set=access.restricted=true,access.tokensSecret=tokens")
	until(t, "a rule", func() error {
		return s.holdfast(nil, "rules", "grant", "--user=counter", "--role=run-jobs,operate", "--jobs="+jobName)
	})
	s.installJob("checkpoint", object{
		"config": onDisk, "agent": object{"mode": "machine"}, "cluster": object{"tokenSecret": "tokens"},
		"podSecurityContext": object{"runAsUser": 1000, "runAsGroup": 1000, "fsGroup": 1000},
	})
	s.lifeCycle(5, "agent-machine-")
	if said, _ := try("sh", "-c", `grep -h "permission denied" "$0"/*.log`, s.logs); said != "" {
		t.Errorf("agents and nodes cannot write in each other's directories:\n%s", said)
	}
	until(t, "a backup", func() error {
		found, err := filepath.Glob(s.dir + "/*/backups/*")
		return unless(len(found) > 0, "there is none: %v", err)
	})
}

func TestKubernetes_Sidecar(t *testing.T) {
	s := newSite(t, "sidecar", "restricted")
	s.installCluster()
	s.installJob("sidecar", object{"config": onDisk, "volumes": checkpointsVolume, "agent": object{"volumeMounts": checkpointsMount}})
	s.lifeCycle(3, "count-")
}

func TestKubernetes_TLS(t *testing.T) {
	s := newSite(t, "tls", "restricted")
	certificates := s.issue(all[certmanagerv1.Certificate](render(t, "holdfast", clusterChart(t), "--namespace=tls", withImage, example("holdfast", "tls"))))
	token := rand.Text()
	s.kubectl("create", "secret", "generic", "holdfast-tokens", "--from-literal=tokens.yaml=[{name: admin, token: "+token+"}]")
	s.installCluster(example("holdfast", "tls"), "--set=tls.source=secrets")
	s.settle()

	// curl reaches the cluster's service by its name.
	curl := func(want, port, path string, flags ...string) {
		t.Helper()
		until(t, path+" to answer "+want, func() error {
			const host = "holdfast.tls.svc"
			said, err := try(slices.Concat([]string{"curl"}, flags, []string{"--silent", "--show-error", "--include", "--location", "--noproxy", "*", "--cacert", certificates + "/ca.crt",
				"--resolve", host + ":" + port + ":" + strings.Join(s.services.resolve(host+".cluster.local."), ","), "https://" + host + ":" + port + path})...)
			return errors.Join(err, unless(strings.Contains(said, want), "%s", said))
		})
	}
	curl("Sign in", "8080", "/")
	curl("UNAUTHENTICATED", "8081", "/api/v1/jobs")
	curl("PERMISSION_DENIED", "8081", "/api/v1/jobs", "--cert", certificates+"/payments.crt", "--key", certificates+"/payments.key")
	curl("ROLE_OPERATE", "8081", "/api/v1/access/rules", "--oauth2-bearer", token, "--json",
		`{"rules": {"grants": [{"user": "admin", "role": "ROLE_ADMINISTER", "jobs": "*"},
			{"user": "wordcount", "role": "ROLE_RUN_JOBS", "jobs": "Word*"}, {"user": "wordcount", "role": "ROLE_OPERATE", "jobs": "Word*"}]}}`)
	s.installJob("checkpoint", object{"cluster": object{"tlsSecret": "holdfast-wordcount-tls"}})
	s.lifeCycle(3, "holdfast-")

	until(t, "a budget of one node", func() error {
		var budget policyv1.PodDisruptionBudget
		check(t, s.api.call(http.MethodGet, "/apis/policy/v1/namespaces/tls/poddisruptionbudgets/holdfast", nil, &budget))
		return unless(budget.Status.ExpectedPods == 3 && budget.Status.DisruptionsAllowed == 1, "%+v", budget.Status)
	})

	add := func(pod string) {
		t.Helper()
		until(t, pod+" to be added", func() error {
			return s.holdfast(nil, "cluster", "add", pod+".holdfast-nodes.tls.svc.cluster.local:7080")
		})
	}
	s.upgrade("holdfast", clusterChart(t), "nodes.replicas=4")
	add("holdfast-3")
	s.works("a fourth node", 4)

	until(t, "holdfast-2 to be removed", func() error { return s.holdfast(nil, "cluster", "remove", "holdfast-2") })
	s.kubectl("delete", "pvc/data-holdfast-2", "pod/holdfast-2")
	add("holdfast-2")
	s.works("the loss of a volume", 4)
}

// issue stands in for cert-manager: it makes the Secret of each Certificate, for its names and usages. The directory that it
// returns has ca.crt, and certificate and key by each common name.
func (s *site) issue(certificates []*certmanagerv1.Certificate) string {
	const request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
	dir := s.t.TempDir()
	run(s.t, "sh", "-ec", `cd "$0"; `+request+" -subj /CN=authority -keyout ca.key -out ca.crt", dir)
	for _, c := range slices.DeleteFunc(certificates, func(c *certmanagerv1.Certificate) bool { return c.Spec.IsCA }) {
		var usages []string
		for usage, name := range map[certmanagerv1.KeyUsage]string{certmanagerv1.UsageClientAuth: "clientAuth", certmanagerv1.UsageServerAuth: "serverAuth"} {
			if slices.Contains(c.Spec.Usages, usage) {
				usages = append(usages, name)
			}
		}
		flags := fmt.Sprintf(" -subj /CN=%s -addext basicConstraints=CA:false -addext extendedKeyUsage=%s", c.Spec.CommonName, strings.Join(usages, ","))
		if c.Spec.DNSNames != nil {
			flags += " -addext 'subjectAltName=DNS:" + strings.Join(c.Spec.DNSNames, ",DNS:") + "'"
		}
		run(s.t, "sh", "-ec", `cd "$0"; `+request+flags+" -CA ca.crt -CAkey ca.key -keyout $1.key -out $1.crt", dir, c.Spec.CommonName)
		s.kubectl("create", "secret", "generic", c.Spec.SecretName, "--type=kubernetes.io/tls",
			fmt.Sprintf("--from-file=tls.crt=%s/%s.crt,tls.key=%[1]s/%[2]s.key,%[1]s/ca.crt", dir, c.Spec.CommonName))
	}
	return dir
}
