// Command assemble makes everything that a release consists of; `make packages` runs it. See packaging/DESIGN.md.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

func main() {
	source := flag.String("source", "..", "the checkout")
	out := flag.String("out", "", "directory for the results; those of an earlier run in it are deleted")
	platforms := flag.String("platforms", "linux/amd64", "OS/ARCH, separated by spaces or commas")
	nfpm := flag.String("nfpm", "nfpm", "the program that writes .deb and .rpm")
	flag.Parse()
	if err := run(*source, *out, *platforms, *nfpm); err != nil {
		fmt.Fprintln(os.Stderr, "assemble:", err)
		os.Exit(1)
	}
}

func run(source, out, platformList, nfpm string) error {
	if out == "" {
		return errors.New("-out names no directory")
	}
	platforms, err := parsePlatforms(platformList)
	if err != nil {
		return err
	}
	r, err := openRelease(source, out)
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(r.work) }() // it is among the temporary files
	shared, err := r.sharedFiles()
	if err != nil {
		return err
	}
	var images []platformFiles
	for _, p := range platforms {
		fmt.Fprintln(os.Stderr, "packages for", p)
		files, err := r.packagePlatform(p, shared, nfpm)
		if err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
		if p.os == "linux" {
			images = append(images, platformFiles{p, files})
		}
	}
	if err := errors.Join(r.writeImage(images), r.writeCharts()); err != nil {
		return err
	}
	return r.writeChecksums()
}

// packagePlatform writes the archive, the bill of materials and the packages of a platform, and returns what they
// install below /usr.
func (r *release) packagePlatform(p platform, shared tree, nfpm string) (tree, error) {
	files, err := r.compile(p)
	if err != nil {
		return nil, err
	}
	linked, err := r.linkedModules(files)
	if err != nil {
		return nil, err
	}
	bill, err := r.billOfMaterials(p, files, linked)
	if err != nil {
		return nil, err
	}
	licenses, err := licenseTexts(linked)
	if err != nil {
		return nil, err
	}
	files["share/doc/holdfast/sbom.cdx.json"], files["share/doc/holdfast/THIRD_PARTY_LICENSES"] = plain(bill), plain(licenses)
	files.add("", shared)

	name := fmt.Sprintf("holdfast_%s_%s_%s", r.version, p.os, p.arch)
	if err := errors.Join(r.write(name+".cdx.json", bill), r.writeArchive(name+".tar.gz", name, files)); err != nil {
		return nil, err
	}
	if p.os != "linux" {
		return files, nil
	}
	return files, r.writeLinuxPackages(p, files, nfpm)
}

// writeLinuxPackages has nfpm make the .deb and the .rpm.
func (r *release) writeLinuxPackages(p platform, usr tree, nfpm string) error {
	linux, err := readTree(filepath.Join(r.source, "packaging", "linux"))
	if err != nil {
		return err
	}
	staged := tree{}
	staged.add("usr", usr)
	staged.add("linux", linux)
	dir := filepath.Join(r.work, "stage-"+p.arch)
	if err := staged.unpack(dir, r.date); err != nil {
		return err
	}
	env := []string{"VERSION=" + r.version, "ARCH=" + p.arch, fmt.Sprint("SOURCE_DATE_EPOCH=", r.date.Unix())}
	for _, format := range []string{"deb", "rpm"} {
		if _, err := command(dir, env, nfpm, "package", "--config", "linux/nfpm.yaml", "--packager", format, "--target", r.out); err != nil {
			return err
		}
	}
	return nil
}

// platform is a target of the Go compiler.
type platform struct{ os, arch string }

func (p platform) String() string { return p.os + "/" + p.arch }

func parsePlatforms(list string) ([]platform, error) {
	var all []platform
	seen := map[string]bool{}
	for word := range strings.FieldsSeq(strings.ReplaceAll(list, ",", " ")) {
		system, arch, _ := strings.Cut(word, "/")
		if system != "linux" && system != "darwin" || arch != "amd64" && arch != "arm64" {
			return nil, fmt.Errorf("%q is no platform: there are linux/amd64, linux/arm64, darwin/amd64 and darwin/arm64", word)
		}
		if !seen[word] {
			all = append(all, platform{system, arch})
		}
		seen[word] = true
	}
	if all == nil {
		return nil, errors.New("no platform is named")
	}
	return all, nil
}
