package rules

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// MayAccess reports whether a job may read or write the location at url. A directory, whose URL ends with a slash, also matches a
// grant without that slash. A job that may read a directory may also name its files, which it could read through the directory anyway.
func MayAccess(grants []*holdfastv1.PlaceGrant, job, url string, write bool) bool {
	return slices.ContainsFunc(grants, func(g *holdfastv1.PlaceGrant) bool {
		return g.Write == write && Match(g.Jobs, job) && (Match(g.Place, url) || Match(g.Place+"/", url) || !write && isInDirectory(g.Place, url))
	})
}

// isInDirectory reports whether url is below a directory, and has no hidden part there, which a listing would leave out. The paths of
// databases and registries are no directories.
func isInDirectory(pattern, url string) bool {
	scheme, _, _ := strings.Cut(url, "://")
	if slices.Contains([]string{"postgres", "http", "https"}, scheme) {
		return false
	}
	pattern = strings.TrimSuffix(pattern, "/")
	for {
		parent, name := path.Split(strings.TrimSuffix(url, "/"))
		if name == "" || name[0] == '.' || name[0] == '_' {
			return false
		}
		if Match(pattern+"/", parent) {
			return true
		}
		url = parent
	}
}

// Verb returns "write" or "read".
func Verb(write bool) string {
	if write {
		return "write"
	}
	return "read"
}

// normalizePlaces validates location grants, and returns them sorted and without duplicates.
func normalizePlaces(grants []*holdfastv1.PlaceGrant) (out []*holdfastv1.PlaceGrant, err error) {
	for _, g := range grants {
		_, rest, isURL := strings.Cut(g.GetPlace(), "://")
		if host, _, _ := strings.Cut(rest, "/"); !isURL && g.GetPlace() != Any || strings.Contains(host, "@") || CheckName(g.GetPlace()) != nil {
			return nil, errors.New("a place must be a URL without a user, with * for any characters, such as postgres://db:5432/shop or s3://lake/in/*")
		}
		if err := checkJobs(g.Jobs); err != nil {
			return nil, err
		}
		out = append(out, &holdfastv1.PlaceGrant{Place: g.Place, Write: g.Write, Jobs: g.Jobs})
	}
	slices.SortFunc(out, func(a, b *holdfastv1.PlaceGrant) int { return cmp.Compare(placeLine(a), placeLine(b)) })
	return slices.CompactFunc(out, equal), nil
}

func placeLine(g *holdfastv1.PlaceGrant) string {
	return fmt.Sprintf("%s access to %q for the jobs %q", Verb(g.Write), g.Place, g.Jobs)
}
