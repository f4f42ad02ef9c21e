package connector

import "github.com/holdfast-io/holdfast/internal/rows/registry"

// Registry returns the sockets and secrets with which formats reach a Schema Registry.
func (e *Env) Registry() registry.Env {
	return registry.Env{HTTP: e.HTTPClient(), Resolve: e.Secrets.Resolve}
}

// RegistryPlaces returns the places of a format whose registry has the URL, which is empty if there is none.
func RegistryPlaces(url string, registers bool) []Place {
	if url == "" {
		return nil
	}
	return []Place{{URL: url, Write: registers}}
}
