package config

import "net/url"

// Tracing says where a node sends traces.
type Tracing struct {
	Endpoint string  `key:"tracing.endpoint" group:"Traces" derived:"none" about:"URL of an OpenTelemetry collector that takes OTLP over HTTP, such as http://localhost:4318. Set it on every node. Without it there are no traces."`
	Ratio    float64 `key:"tracing.ratio" default:"1" min:"0" max:"1" about:"Share of the checkpoints that are traced. Set the same on every node."`
}

func (t Tracing) conflicts() []Conflict {
	if u, err := url.Parse(t.Endpoint); t.Endpoint != "" && (err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.User != nil) {
		return []Conflict{{Key: "tracing.endpoint", Message: "expected a URL like http://host:4318 or https://host/v1/traces; put credentials into OTEL_EXPORTER_OTLP_HEADERS"}}
	}
	return nil
}
