package main

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// imageUser is the user and the group of the image, and of the charts' pods.
const imageUser = 65532

// platformFiles is what a platform has below /usr.
type platformFiles struct {
	platform
	usr tree
}

// writeImage writes one image for all platforms of Linux, as an archive of an OCI layout.
func (r *release) writeImage(platforms []platformFiles) error {
	if len(platforms) == 0 {
		return nil
	}
	var index v1.ImageIndex = empty.Index
	for _, p := range platforms {
		image, err := r.image(p)
		if err != nil {
			return fmt.Errorf("the image for %s: %w", p.platform, err)
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: p.os, Architecture: p.arch}}})
	}
	dir, err := layout.Write(filepath.Join(r.work, "image"), empty.Index)
	if err != nil {
		return err
	}
	// The first name is that of the specification; Docker and containerd go by the second.
	names := map[string]string{"org.opencontainers.image.ref.name": r.version, "io.containerd.image.name": "docker.io/library/holdfast:" + r.version}
	if err := dir.AppendIndex(index, layout.WithAnnotations(names)); err != nil {
		return err
	}
	files, err := readTree(string(dir))
	if err != nil {
		return err
	}
	archive, err := files.tar(r.date)
	if err != nil {
		return err
	}
	return r.write(fmt.Sprintf("holdfast_%s.oci.tar", r.version), archive)
}

func (r *release) image(p platformFiles) (v1.Image, error) {
	root := imageBase()
	root.add("usr", p.usr)
	archive, err := root.tar(r.date)
	if err != nil {
		return nil, err
	}
	compressed := compress(archive)
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(compressed)), nil }, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}
	image := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	image, err = mutate.ConfigFile(image, &v1.ConfigFile{
		OS: p.os, Architecture: p.arch, Created: v1.Time{Time: r.date}, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			User: fmt.Sprintf("%d:%[1]d", imageUser), Entrypoint: []string{"/usr/bin/holdfastd"}, WorkingDir: "/var/lib/holdfast",
			Env:          []string{"PATH=/usr/bin", "HOME=/var/lib/holdfast"},
			ExposedPorts: map[string]struct{}{"7070/tcp": {}, "7080/tcp": {}, "9464/tcp": {}},
			Labels: map[string]string{
				"org.opencontainers.image.title": "holdfast", "org.opencontainers.image.version": r.version,
				"org.opencontainers.image.revision": r.commit, "org.opencontainers.image.created": r.date.Format(time.RFC3339),
				"org.opencontainers.image.source": repository, "org.opencontainers.image.licenses": "Apache-2.0",
			},
		},
	})
	if err != nil {
		return nil, err
	}
	return mutate.Append(image, mutate.Addendum{Layer: layer, History: v1.History{Created: v1.Time{Time: r.date}, CreatedBy: "make packages"}})
}

// imageBase returns all that the programs need of a system: their user, places to write, and the authorities of S3's and
// other public servers.
func imageBase() tree {
	var authorities []byte
	for root := range bundle.Roots() {
		// A file cannot say that an authority is trusted only up to a date.
		if root.Constraint == nil {
			authorities = append(authorities, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return tree{
		"etc/passwd": plain(fmt.Appendf(nil, "root:x:0:0::/:/sbin/nologin\nholdfast:x:%d:%[1]d::/var/lib/holdfast:/sbin/nologin\n", imageUser)),
		"etc/group":  plain(fmt.Appendf(nil, "root:x:0:\nholdfast:x:%d:\n", imageUser)),

		"etc/ssl/certs/ca-certificates.crt": plain(authorities),

		"tmp":              {mode: fs.ModeDir | fs.ModeSticky | 0o777},
		"var/lib/holdfast": {mode: fs.ModeDir | 0o755, owner: imageUser},
	}
}
