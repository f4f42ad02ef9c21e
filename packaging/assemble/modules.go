package main

import (
	"bytes"
	"crypto/sha256"
	"debug/buildinfo"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

// module is code of others in a program.
type module struct {
	path, version string
	// sum is that of go.sum; dir has the source.
	sum, dir string
	// programs link it.
	programs []string
}

// standardLibrary is the name by which scanners know the library and the runtime of Go.
const standardLibrary = "stdlib"

// url returns the package URL, by which databases of vulnerabilities know the module.
func (m *module) url() string {
	return "pkg:golang/" + m.path + "@" + strings.ReplaceAll(m.version, "+", "%2B")
}

// linkedModules asks the programs themselves what is in them. The result is sorted.
func (r *release) linkedModules(files tree) ([]*module, error) {
	byPath := map[string]*module{}
	link := func(program, path, version, sum string) {
		if byPath[path] == nil {
			byPath[path] = &module{path: path, version: version, sum: sum}
		}
		byPath[path].programs = append(byPath[path].programs, program)
	}
	for program := range programs {
		info, err := buildinfo.Read(bytes.NewReader(files["bin/"+program].content))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", program, err)
		}
		link(program, standardLibrary, strings.TrimPrefix(info.GoVersion, "go"), "")
		for _, d := range info.Deps {
			link(program, d.Path, d.Version, d.Sum)
		}
	}
	paths := slices.Sorted(maps.Keys(byPath))
	fetched := slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return p == standardLibrary })
	listed, err := command(r.source, goEnvironment, "go", append([]string{"list", "-m", "-f", "{{.Path}} {{.Dir}}"}, fetched...)...)
	if err != nil {
		return nil, err
	}
	goRoot, err := command(r.source, goEnvironment, "go", "env", "GOROOT")
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(listed + standardLibrary + " " + goRoot) {
		path, dir, _ := strings.Cut(strings.TrimSpace(line), " ")
		byPath[path].dir = dir
	}
	var all []*module
	for _, path := range paths {
		all = append(all, byPath[path])
	}
	return all, nil
}

// billOfMaterials lists the programs of a platform and what each of them links, in CycloneDX.
func (r *release) billOfMaterials(p platform, files tree, linked []*module) ([]byte, error) {
	whole := cdx.Component{
		BOMRef: fmt.Sprintf("holdfast_%s_%s_%s", r.version, p.os, p.arch), Type: cdx.ComponentTypeApplication, Name: "holdfast", Version: r.version,
		Licenses:           &cdx.Licenses{{License: &cdx.License{ID: "Apache-2.0"}}},
		ExternalReferences: &[]cdx.ExternalReference{{Type: cdx.ERTypeVCS, URL: repository, Comment: r.commit}},
	}
	names := slices.Sorted(maps.Keys(programs))
	var components []cdx.Component
	dependencies := []cdx.Dependency{{Ref: whole.BOMRef, Dependencies: &names}}
	for _, name := range names {
		components = append(components, cdx.Component{
			BOMRef: name, Type: cdx.ComponentTypeApplication, Name: name, Version: r.version,
			Hashes: &[]cdx.Hash{{Algorithm: cdx.HashAlgoSHA256, Value: fmt.Sprintf("%x", sha256.Sum256(files["bin/"+name].content))}},
		})
		var needs []string
		for _, m := range linked {
			if slices.Contains(m.programs, name) {
				needs = append(needs, m.url())
			}
		}
		dependencies = append(dependencies, cdx.Dependency{Ref: name, Dependencies: &needs})
	}
	for _, m := range linked {
		c := cdx.Component{BOMRef: m.url(), Type: cdx.ComponentTypeLibrary, Name: m.path, Version: m.version, PackageURL: m.url()}
		if m.sum != "" {
			c.Properties = &[]cdx.Property{{Name: "go.sum", Value: m.sum}}
		}
		components = append(components, c)
	}
	bom := cdx.NewBOM()
	bom.Metadata = &cdx.Metadata{Timestamp: r.date.Format(time.RFC3339), Component: &whole}
	bom.Components, bom.Dependencies = &components, &dependencies
	var b bytes.Buffer
	err := cdx.NewBOMEncoder(&b, cdx.BOMFileFormatJSON).SetPretty(true).EncodeVersion(bom, cdx.SpecVersion1_6)
	return b.Bytes(), err
}

var licenseFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|unlicense)([-_.](?:txt|md|rst|mit|apache.*|bsd.*|postgresql|libpg_query))?$`)

// licenseTexts returns the licenses and notices of the modules, most of which demand to be passed on with a binary.
func licenseTexts(linked []*module) ([]byte, error) {
	text := []byte("Holdfast's programs contain the following software of others. The source of each Go module can be had with\n" +
		"`go mod download PATH@VERSION`.\n")
	for _, m := range linked {
		entries, err := os.ReadDir(m.dir)
		if err != nil {
			return nil, fmt.Errorf("the source of %s: %w", m.path, err)
		}
		entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool { return e.IsDir() || !licenseFile.MatchString(e.Name()) })
		if len(entries) == 0 {
			return nil, fmt.Errorf("%s has no file with its license in %s, so it cannot be shipped", m.path, m.dir)
		}
		for _, e := range entries {
			content, err := os.ReadFile(filepath.Join(m.dir, e.Name()))
			if err != nil {
				return nil, err
			}
			text = fmt.Appendf(text, "\n======== %s %s: %s\n\n%s", m.path, m.version, e.Name(), content)
		}
	}
	return text, nil
}
