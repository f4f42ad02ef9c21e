package kafkaconf

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/keytab"

	"github.com/holdfast-io/holdfast/internal/require"
)

// A keytab comes as a file, as its bytes, which a reference to a text file may have shortened, or in base64.
func TestKeytab_InEachForm(t *testing.T) {
	for _, version := range []uint8{1, '\n'} { // the last byte of the file
		tab := keytab.New()
		require.NoError(t, tab.AddEntry("billing", "EXAMPLE.COM", "made up", time.Unix(0, 0), version, 18))
		raw, err := tab.Marshal()
		require.NoError(t, err)
		file := filepath.Join(t.TempDir(), "billing.keytab")
		require.NoError(t, os.WriteFile(file, raw, 0o600))
		for name, c := range map[string]struct {
			value string
			read  func(string) ([]byte, error)
		}{
			"file":        {"FILE:" + file, os.ReadFile},
			"bytes":       {string(raw), nil},
			"a text file": {strings.TrimSuffix(string(raw), "\n"), nil},
			"base64":      {base64.StdEncoding.EncodeToString(raw) + "\n", nil},
		} {
			got, err := readKeytab(c.value, c.read)
			if err != nil || len(got.Entries) != 1 || got.Entries[0].KVNO != uint32(version) {
				t.Errorf("version %d, %s: %v, %v", version, name, got, err)
			}
		}
	}
	if _, err := readKeytab("hunter2", nil); err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("what is no keytab gives %v", err)
	}
}
