package acceptance

import (
	"crypto/x509"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"testing"
)

// image is the contents of the image, and how it wants to be run.
type image struct {
	root    string
	Process struct {
		User      struct{ UID, GID int }
		Args, Env []string
		Cwd       string
	}
}

// unpackImage has umoci, which checks every digest, unpack the image of this machine's platform.
var unpackImage = sync.OnceValues(func() (*image, error) {
	dir := filepath.Join(shared, "image")
	// umoci does not choose among platforms: the one that is wanted gets a name.
	_, err := try("bash", "-ec", `mkdir "$0"; cd "$0"; tar -xf "$1"/*.oci.tar
		python3 - "$2" <<-'END'
		import json, sys
		index = json.load(open("blobs/" + json.load(open("index.json"))["manifests"][0]["digest"].replace(":", "/")))
		index["manifests"] = [m | {"annotations": {"org.opencontainers.image.ref.name": "own"}}
		    for m in index["manifests"] if m["platform"] == {"os": "linux", "architecture": sys.argv[1]}]
		json.dump(index, open("index.json", "w"))
		END
		umoci unpack --image .:own bundle`, dir, packages, runtime.GOARCH)
	if err != nil {
		return nil, err
	}
	i := &image{root: filepath.Join(dir, "bundle", "rootfs")}
	config, err := os.ReadFile(filepath.Join(dir, "bundle", "config.json"))
	return i, errors.Join(err, json.Unmarshal(config, i))
})

// container has the image's root and nothing else.
func (i *image) container(scratch string) confinement {
	return confinement{Root: i.root, Scratch: scratch, User: i.Process.User.UID, Group: i.Process.User.GID, Dir: i.Process.Cwd, Env: slices.Clone(i.Process.Env)}
}

func TestImage_RunsInAnEmptyRoot(t *testing.T) {
	i, err := unpackImage()
	check(t, err)
	if i.Process.User.UID == 0 {
		t.Error("the image runs as root")
	}
	authorities, err := os.ReadFile(i.root + "/etc/ssl/certs/ca-certificates.crt")
	if err != nil || !x509.NewCertPool().AppendCertsFromPEM(authorities) {
		t.Errorf("the image has no authorities for S3: %v", err)
	}
	c, logs, box := startCounts(t, "image"), logDirectory(t), i.container(t.TempDir())
	node, err := start(box.command(i.Process.Args...), filepath.Join(logs, "node.log"))
	check(t, err)
	defer node.kill()
	job, err := start(box.command(append([]string{"holdfast", "run", "--", "holdfast-example-checkpoint"}, c.arguments()...)...), filepath.Join(logs, "job.log"))
	check(t, err)
	defer job.kill()
	c.keepUp(t, "the start of the image's entry point")
	listed, err := box.try("holdfast", "list")
	check(t, err)
	contains(t, listed, "CheckpointExample", "RUNNING")
	node.signal(syscall.SIGTERM)
	if node.exitCode() != 0 {
		t.Errorf("as the first process of its namespace the node ends with %d on SIGTERM", node.exitCode())
	}
}
