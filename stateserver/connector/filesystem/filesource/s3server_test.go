//go:build full

package filesource

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source/sourcetest"
	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/schemes"
)

func TestK15_S3PassesTheSuite(t *testing.T) {
	const script = "../../../../integration/s3/s3.sh"
	dir, env := t.TempDir(), &connector.Env{}
	t.Cleanup(func() { require.NoError(t, exec.Command(script, "down", "--hard", "--dir", dir).Run()) })
	endpoint, err := exec.Command(script, "up", "--dir", dir, "--bucket", "lake").Output()
	require.NoError(t, err)
	s3 := config.S3{Endpoint: strings.TrimSpace(string(endpoint)), PathStyle: true, Region: "us-east-1", AccessKey: "test", SecretKey: "secretsecret"}
	env.Storages, err = schemes.New(schemes.Config{S3: s3})
	require.NoError(t, err)
	env.Roots, err = storage.ParseRoots([]string{"s3://lake"})
	require.NoError(t, err)
	store, err := env.OpenDirectory("s3://lake")
	require.NoError(t, err)
	for name, text := range map[string]string{"in/a b+c": "1\n2", "in/x/y": "3", "in/_hidden": "no", "input": "no", "top.txt": "4", "one/file": "5", "one/file2": "no"} {
		require.NoError(t, store.PutIfAbsent(t.Context(), name, []byte(text)))
	}
	paths := []string{"s3://lake/in", "s3://lake/*.txt", "s3://lake/one/file", "s3a://lake/in/**/y"}
	src, err := newSource(connector.Spec{Topics: paths, Properties: map[string]string{"format": "text"}}, env)
	require.NoError(t, err)
	sourcetest.Run(t, src, strings.Fields(`"1" "2" "3" "4" "5"`))
}
