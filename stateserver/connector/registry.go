package connector

import "github.com/holdfast-io/holdfast/internal/rows/registry"

// Registry returns the sockets and secrets with which formats reach a Schema Registry.
func (e *Env) Registry() registry.Env {
	return registry.Env{HTTP: e.HTTPClient(), Resolve: e.Secrets.Resolve}
}

// RegistryPlaces returns the locations that a format uses, given the URL of the format's schema registry. The URL is empty if the
// format has no registry.
func RegistryPlaces(url string, registers bool) []Place {
	if url == "" {
		return nil
	}
	return []Place{{URL: url, Write: registers}}
}
