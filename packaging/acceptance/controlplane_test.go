package acceptance

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

const apiServer = "https://127.0.0.1:6443"

// machines are the nodes of Kubernetes. All their pods run here.
var machines = []string{"machine.a.example.com", "machine.b.example.com", "machine.c.example.com"}

// controlPlane is Kubernetes' own API server and controllers: they validate and admit objects, make pods, and roll them.
type controlPlane struct {
	dir, token string
	client     *http.Client
}

// startControlPlane also tells helm and kubectl of it.
var startControlPlane = sync.OnceValues(func() (*controlPlane, error) {
	dir := filepath.Join(shared, "kubernetes")
	c := &controlPlane{dir: dir, token: rand.Text()}
	_, err := try("bash", "-ec", `mkdir "$0"; cd "$0"; echo "$1,admin,1,system:masters" >tokens
		openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=kubernetes -addext subjectAltName=IP:127.0.0.1 -keyout key -out crt
		export KUBECONFIG=config; kubectl config set-cluster test --server="$2" --certificate-authority="$0/crt"; kubectl config set-credentials test --token="$1"
		kubectl config set-context test --cluster=test --user=test; kubectl config use-context test`, dir, c.token, apiServer)
	if err != nil {
		return nil, err
	}
	certificate, err := os.ReadFile(dir + "/crt")
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(certificate)
	c.client = &http.Client{Timeout: time.Minute, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: authorities}}}
	err = errors.Join(err, os.Setenv("KUBECONFIG", dir+"/config"), os.Setenv("KUBECACHEDIR", dir+"/cache"),
		c.serve("etcd --data-dir=etcd"),
		c.serve(`kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address=127.0.0.1 --advertise-address=`+gateway+` --tls-cert-file=crt --tls-private-key-file=key
			--token-auth-file=tokens --authorization-mode=RBAC --service-account-issuer=test --service-account-key-file=crt --service-account-signing-key-file=key
			--service-cluster-ip-range=10.88.255.0/24 --endpoint-reconciler-type=none --disable-admission-plugins=TaintNodesByCondition`))
	if err != nil {
		return nil, err
	}
	if err := poll(func() error { return c.call(http.MethodGet, "/readyz", nil, nil) }); err != nil {
		return nil, fmt.Errorf("%w\n%s", err, tail(dir+"/kube-apiserver.log"))
	}
	for _, name := range machines {
		err = errors.Join(err, c.call(http.MethodPost, "/api/v1/nodes", object{"metadata": object{"name": name}}, nil))
	}
	return c, errors.Join(err, c.serve(`kube-controller-manager --kubeconfig=config --leader-elect=false --secure-port=0
		--controllers=statefulset,deployment,replicaset,daemonset,endpointslice,disruption,serviceaccount,garbagecollector,pvc-protection`))
})

// object is JSON or YAML.
type object = map[string]any

func (c *controlPlane) serve(line string) error {
	args := strings.Fields(line)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = c.dir
	p, err := start(cmd, filepath.Join(c.dir, args[0]+".log"))
	if err == nil {
		atEnd(p.kill)
	}
	return err
}

// call sends a request, and reads the answer into a value unless that is nil.
func (c *controlPlane) call(method, path string, body, answer any) error {
	var text []byte
	if body != nil {
		text, _ = json.Marshal(body) // of objects of Kubernetes
	}
	request, err := http.NewRequest(method, apiServer+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+c.token)
	request.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", "application/merge-patch+json")
	}
	response, err := c.client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if text, err = io.ReadAll(response.Body); err != nil || response.StatusCode >= 300 {
		return errors.Join(err, fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text))
	}
	if answer == nil {
		return nil
	}
	return json.Unmarshal(text, answer)
}
