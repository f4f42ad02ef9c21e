package acceptance

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	certmanagerv1 "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	strictjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"
)

// The charts, as `make packages` has them.
func clusterChart(t *testing.T) string { return result(t, "holdfast-[0-9]*.tgz") }
func jobChart(t *testing.T) string     { return result(t, "holdfast-job-*.tgz") }
func serveChart(t *testing.T) string   { return result(t, "holdfast-serve-*.tgz") }

// example returns the flag for a file of values that a chart comes with.
func example(chart, name string) string {
	return fmt.Sprintf("--values=../charts/%s/examples/%s.yaml", chart, name)
}

const withImage = "--set=image.repository=my-registry/holdfast"

var kinds = map[string]any{
	"v1 ConfigMap": corev1.ConfigMap{}, "v1 Secret": corev1.Secret{}, "v1 Service": corev1.Service{}, "v1 ServiceAccount": corev1.ServiceAccount{},
	"apps/v1 DaemonSet": appsv1.DaemonSet{}, "apps/v1 Deployment": appsv1.Deployment{}, "apps/v1 StatefulSet": appsv1.StatefulSet{},
	"policy/v1 PodDisruptionBudget":  policyv1.PodDisruptionBudget{},
	"cert-manager.io/v1 Certificate": certmanagerv1.Certificate{}, "cert-manager.io/v1 Issuer": certmanagerv1.Issuer{},
	"monitoring.coreos.com/v1 PodMonitor": monitoringv1.PodMonitor{}, "monitoring.coreos.com/v1 PrometheusRule": monitoringv1.PrometheusRule{},
}

// decode reads an object as the API server does with strict validation: no field may be unknown, in another case, or twice there.
func decode(document string) (any, error) {
	text, err := yaml.YAMLToJSONStrict([]byte(document))
	if err != nil || string(text) == "null" {
		return nil, err
	}
	var meta metav1.TypeMeta
	if err := yaml.Unmarshal(text, &meta); err != nil {
		return nil, err
	}
	kind, known := kinds[meta.APIVersion+" "+meta.Kind]
	if !known {
		return nil, fmt.Errorf("%s %s is no kind that a chart should have", meta.APIVersion, meta.Kind)
	}
	object := reflect.New(reflect.TypeOf(kind)).Interface()
	wrong, err := strictjson.UnmarshalStrict(text, object)
	if err == nil && len(wrong) > 0 {
		err = fmt.Errorf("%q", wrong)
	}
	return object, err
}

// render is `helm template`.
func render(t *testing.T, release, chart string, flags ...string) (objects []any) {
	t.Helper()
	for document := range strings.SplitSeq(run(t, append([]string{"helm", "template", release, chart}, flags...)...), "\n---\n") {
		object, err := decode(document)
		if err != nil {
			t.Fatalf("%v in\n%s", err, document)
		}
		if object != nil {
			objects = append(objects, object)
		}
	}
	return objects
}

func all[T any](objects []any) (found []*T) {
	for _, o := range objects {
		if o, ok := o.(*T); ok {
			found = append(found, o)
		}
	}
	return found
}

func TestCharts_DecodeStrictly(t *testing.T) {
	const always = "ConfigMap PodDisruptionBudget Service ServiceAccount StatefulSet"
	cluster, job := clusterChart(t), jobChart(t)
	for name, c := range map[string]struct {
		args  []string
		kinds string
	}{
		"default": {[]string{cluster, withImage}, always + " Secret"},
		"small":   {[]string{cluster, withImage, example("holdfast", "small")}, always},
		"large":   {[]string{cluster, withImage, example("holdfast", "large")}, always + " Secret DaemonSet PodMonitor PrometheusRule"},
		"tls":     {[]string{cluster, withImage, example("holdfast", "tls")}, always + " Certificate Issuer"},
		"issuer":  {[]string{cluster, withImage, example("holdfast", "tls"), "--set=tls.issuerRef.name=ours,nodes.join=true"}, always + " Certificate"},
		"job":     {[]string{job, example("holdfast-job", "checkpoint"), "--set=cluster.tls=false"}, "Deployment"},
		"sidecar": {[]string{job, example("holdfast-job", "sidecar")}, "Deployment PodDisruptionBudget"},
		"serve":   {[]string{serveChart(t), withImage, "--set=database.secret=shop,storage.persistent=false"}, "StatefulSet"},
		"standby": {[]string{serveChart(t), example("holdfast-serve", "standby")}, "StatefulSet PodMonitor PrometheusRule"},
		"machine": {[]string{job, example("holdfast-job", "checkpoint"), "--set=agent.mode=machine,parallelism=auto,replicas=3"}, "Deployment PodDisruptionBudget"},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, o := range render(t, "holdfast", c.args[0], c.args[1:]...) {
				got = append(got, reflect.TypeOf(o).Elem().Name())
			}
			slices.Sort(got)
			if want := slices.Sorted(strings.FieldsSeq(c.kinds)); !slices.Equal(slices.Compact(got), want) {
				t.Errorf("the kinds are %q, want %q", got, want)
			}
			run(t, append([]string{"helm", "lint", "--strict"}, c.args...)...)
		})
	}
	for _, wrong := range []string{"spec: {clusterIp: None}", "spec: {portz: []}", "spec: {ports: [{port: x}]}", "spec: {}\nspec: {}"} {
		if _, err := decode("apiVersion: v1\nkind: Service\n" + wrong); err == nil {
			t.Errorf("%q decodes", wrong)
		}
	}
}

func TestCharts_CarryDashboardAndAlerts(t *testing.T) {
	objects := render(t, "holdfast", clusterChart(t), withImage, example("holdfast", "large"))
	dashboard := run(t, "cat", source+"/docs/dashboard.json")
	if !slices.ContainsFunc(all[corev1.ConfigMap](objects), func(m *corev1.ConfigMap) bool { return m.Data["holdfast.json"] == dashboard }) {
		t.Error("no ConfigMap has docs/dashboard.json")
	}
	var alerts monitoringv1.PrometheusRuleSpec
	check(t, yaml.UnmarshalStrict([]byte(run(t, "cat", source+"/docs/alerts.yaml")), &alerts))
	if got := all[monitoringv1.PrometheusRule](objects)[0].Spec; len(got.Groups) == 0 || !reflect.DeepEqual(got, alerts) {
		t.Errorf("the rules are not those of docs/alerts.yaml: %+v", got)
	}
}

func TestCharts_WrongValuesAreNamed(t *testing.T) {
	cluster := func(set string) []string { return []string{clusterChart(t), withImage, "--set=" + set} }
	job := func(set string) []string {
		return []string{jobChart(t), example("holdfast-job", "checkpoint"), "--set=" + set}
	}
	for want, args := range map[string][]string{
		"image.repository is not set":       cluster("image.repository="),
		"replica":                           cluster("nodes.replica=5"),
		"/nodes/replicas":                   cluster("nodes.replicas=10"),
		"/tls/source":                       cluster("tls.source=off"),
		"/tls/clients":                      cluster("tls.clients={node}"),
		"cannot name the cluster's":         cluster("name=1st.cluster"),
		"config has tls.peer.ca-file":       cluster("config.tls.peer.ca-file=/ca.crt"),
		"config has rest-listen":            cluster("config.rest-listen=:1"),
		"no place for secrets":              cluster("config.s3.secret-key=x"),
		"set access.restricted":             cluster("access.administrators={ann}"),
		"set access.allowAnonymous":         cluster("tls.source=none"),
		"anybody can join":                  cluster("access.restricted=true,tls.source=none"),
		"database.secret is not set":        {serveChart(t), withImage},
		"/jobName":                          job("jobName=<img>"),
		"image.tag is not set":              job("image.tag="),
		"needs as many processes":           job("parallelism=4,replicas=2"),
		"set replicas":                      job("parallelism=auto"),
		"agent.image.repository is not set": job("agent.mode=sidecar"),
		"set cluster.name instead":          job("agent.mode=machine,cluster.address=n1:7070"),
	} {
		if _, err := try(append([]string{"helm", "template", "holdfast"}, args...)...); err == nil || !strings.Contains(err.Error()[strings.Index(err.Error(), "\n"):], want) {
			t.Errorf("want a refusal with %q, got: %v", want, err)
		}
	}
}

func TestJobChart_WhatIsANewVersion(t *testing.T) {
	variables := func(flags ...string) map[string]string {
		found := map[string]string{}
		objects := render(t, "count", jobChart(t), append(flags, example("holdfast-job", "checkpoint"))...)
		for _, v := range all[appsv1.Deployment](objects)[0].Spec.Template.Spec.Containers[0].Env {
			found[v.Name] = v.Value
		}
		return found
	}
	first := variables()
	for set, want := range map[string]struct{ release, submission bool }{
		"image.tag=20261225": {true, true}, "args={-x}": {true, true}, "config.state.backend.type=rocksdb": {true, true},
		"parallelism=2": {false, true}, "submission=again": {false, true},
		"replicas=3": {}, "resources.limits.memory=1Gi": {},
	} {
		next := variables("--set=" + set)
		if release, submission := next["HOLDFAST_RELEASE"] != first["HOLDFAST_RELEASE"], next["HOLDFAST_SUBMISSION_ID"] != first["HOLDFAST_SUBMISSION_ID"]; release != want.release || submission != want.submission {
			t.Errorf("%s: another release: %t, another submission: %t; want %+v", set, release, submission, want)
		}
	}
}
