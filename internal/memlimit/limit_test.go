package memlimit

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

func TestFind_Cgroups(t *testing.T) {
	for name, c := range map[string]struct {
		files map[string]string
		want  int64 // 0: none of a cgroup
	}{
		"version 2":                     {map[string]string{"proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "max\n", "sys/fs/cgroup/a/memory.max": "536870912\n"}, 512 << 20},
		"version 2, a lower soft limit": {map[string]string{"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "536870912\n", "sys/fs/cgroup/memory.high": "268435456\n"}, 256 << 20},
		"version 1":                     {map[string]string{"proc/self/cgroup": "5:cpu:/\n4:hugetlb,memory:/a\n0::/\n", "sys/fs/cgroup/memory/a/memory.limit_in_bytes": "536870912\n"}, 512 << 20},
		"version 1 in a container":      {map[string]string{"proc/self/cgroup": "4:memory:/docker/x\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "536870912\n"}, 512 << 20},
		"none of version 1":             {map[string]string{"proc/self/cgroup": "4:memory:/\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n"}, 0},
		"no cgroups":                    {nil, 0},
	} {
		root := t.TempDir()
		for file, text := range c.files {
			file = filepath.Join(root, file)
			require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
			require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		}
		if got := find(root); c.want != 0 && got != (Limit{c.want, "cgroup"}) || c.want == 0 && got.By == "cgroup" {
			t.Errorf("%s: %+v, want %d", name, got, c.want)
		}
	}
}
