package ledger

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
	"github.com/holdfast-io/holdfast/stateserver/storage/schemes"
)

func TestSink_IsATarget(t *testing.T) { publishtest.RunTarget(t, newPlace) }

func newPlace(t *testing.T) publishtest.Place {
	root := t.TempDir()
	dir := filepath.Join(root, "ledger")
	storages, err := schemes.New(schemes.Config{NoFsync: true})
	require.NoError(t, err)
	roots, err := connector.ParseRoots([]string{"file://" + root}, nil)
	require.NoError(t, err)
	env := &connector.Env{Roots: roots, Storages: storages, TempDir: t.TempDir()}
	return publishtest.Place{
		Connected: publishtest.Connect(Sink{}, env, "file://"+dir),
		IDs:       func() []string { return idsIn(t, dir) },
	}
}

func idsIn(t *testing.T, dir string) []string {
	var ids []string
	for number := int64(0); ; number++ {
		content, err := os.ReadFile(filepath.Join(dir, FileName(number)))
		if errors.Is(err, fs.ErrNotExist) {
			return ids
		}
		require.NoError(t, err)
		var entry struct {
			Rows []map[string]json.RawMessage `json:"rows"`
		}
		require.NoError(t, json.Unmarshal(content, &entry))
		for _, row := range entry.Rows {
			ids = append(ids, string(row["id"]))
		}
	}
}
