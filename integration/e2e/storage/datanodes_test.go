//go:build full

package storage_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/hdfs"
	"github.com/holdfast-io/holdfast/stateserver/storage/storagetest"
)

// threeDataNodes starts an HDFS, and returns its address. `stopOne` stops a data node, and returns the address of that node.
func threeDataNodes(t *testing.T) (address string, stopOne func() string) {
	jars, err := exec.Command("../../hdfs/hdfs.sh", "classpath").Output()
	require.NoError(t, err)
	java := exec.CommandContext(t.Context(), "java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Djava.net.preferIPv4Stack=true",
		"--add-opens", "java.base/java.lang=ALL-UNNAMED", "-Dtest.build.data="+t.TempDir(), "-cp", strings.TrimSpace(string(jars)), "testdata/DataNodes.java", t.TempDir())
	in, err := java.StdinPipe()
	require.NoError(t, err)
	out, err := java.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, java.Start())
	t.Cleanup(func() { _ = java.Wait() }) // it was killed
	ports := make(chan string, 4)
	go func() {
		defer close(ports)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if port, ok := strings.CutPrefix(lines.Text(), "port "); ok {
				ports <- port
			}
		}
	}()
	next := func() string {
		port, ok := <-ports
		if !ok {
			t.Fatal("HDFS has ended")
		}
		return "127.0.0.1:" + port
	}
	return next(), func() string {
		_, err := io.WriteString(in, "s")
		require.NoError(t, err)
		return next()
	}
}

func TestStorage_HDFSAvoidsDeadDataNodes(t *testing.T) {
	harness.RequireEnv(t, harness.EnvHDFS)
	address, stopOne := threeDataNodes(t)
	s := open(t, map[string]storage.Scheme{"hdfs": hdfs.Scheme{}}, "hdfs://"+address+"/dead")
	defer s.Close()
	contents := storagetest.Contents(1, 5<<20)
	for dead := 1; dead < 3; dead++ {
		stopped := false
		h, err := storage.Put(t.Context(), s, fmt.Sprint("file-", dead), patient(), func(w io.Writer) error {
			half := len(contents) / 2
			if _, err := w.Write(contents[:half]); err != nil {
				return err
			}
			if !stopped {
				stopped = true
				stopOne()
			}
			_, err := w.Write(contents[half:])
			return err
		})
		if err != nil {
			t.Fatalf("with %d dead data nodes, a file cannot be written: %v", dead, err)
		}
		if got, err := storage.ReadAll(t.Context(), s, storage.Handle{File: &h}); err != nil || !bytes.Equal(got, contents) {
			t.Fatalf("with %d dead data nodes, the file differs from what was written: %v", dead, err)
		}
	}
	last := stopOne()
	if err := storage.Probe(t.Context(), s); err == nil || storage.Permanent(err) || !strings.Contains(err.Error(), last) {
		t.Errorf("without data nodes the error is %v, want a transient one that names %s", err, last)
	}
}
