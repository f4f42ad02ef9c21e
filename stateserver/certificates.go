package stateserver

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-io/holdfast/internal/tlsfiles"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// certificateTick is how often the certificates are read, and so how soon a renewal ends their warnings.
	certificateTick = 5 * time.Second
	// certificateReminder is how often the warning about a certificate is repeated in the log.
	certificateReminder = 24 * time.Hour
)

var certificateExpiry = prometheus.NewDesc("holdfast_stateserver_certificate_expiry_timestamp_seconds",
	"When the certificate or the CA that this node uses for a TLS setting expires, in seconds since 1970.", []string{"setting"}, nil)

// certificateWatch announces the expiry of the node's certificates and CAs. It implements prometheus.Collector.
type certificateWatch struct {
	expiries atomic.Pointer[[]tlsfiles.Expiry]
}

func (w *certificateWatch) current() []tlsfiles.Expiry {
	if all := w.expiries.Load(); all != nil {
		return *all
	}
	return nil
}

// Describe implements prometheus.Collector.
func (*certificateWatch) Describe(out chan<- *prometheus.Desc) { out <- certificateExpiry }

// Collect implements prometheus.Collector.
func (w *certificateWatch) Collect(out chan<- prometheus.Metric) {
	for _, e := range w.current() {
		out <- prometheus.MustNewConstMetric(certificateExpiry, prometheus.GaugeValue, float64(e.At.Unix()), e.File.Setting)
	}
}

// watchCertificates keeps the expiries current, and logs those that are near.
func (s *Server) watchCertificates(ctx context.Context) {
	logged := map[string]time.Time{}
	for len(s.cfg.Certificates) > 0 && ctx.Err() == nil {
		var all []tlsfiles.Expiry
		for _, source := range s.cfg.Certificates {
			all = append(all, source.Expiries()...)
		}
		s.certificates.expiries.Store(&all)
		for _, p := range s.certificateProblems() {
			if time.Since(logged[p.Message]) > certificateReminder {
				logged[p.Message] = time.Now()
				s.log.Warn("a certificate must be renewed", "problem", p.Message, "remedy", p.Remedy)
			}
		}
		pause(ctx, certificateTick)
	}
}

// certificateProblems returns a warning for each certificate or CA that expires soon, and a problem for each that has expired. It
// reads no file.
func (s *Server) certificateProblems() (problems []*holdfastv1.NodeProblem) {
	now := time.Now()
	for _, e := range s.certificates.current() {
		if !e.Near(now) {
			continue
		}
		p := &holdfastv1.NodeProblem{Resource: "certificate", Message: e.Describe(now), Warning: now.Before(e.At),
			Remedy: "replace the certificate and its key; the node needs no restart (docs/guides/operations.md#renew-certificates)"}
		if e.IsCA {
			p.Remedy = "change the CA (docs/reference/security.md#certificates-from-another-ca)"
		}
		// Both ports may use the same file.
		if !slices.ContainsFunc(problems, func(o *holdfastv1.NodeProblem) bool { return o.Message == p.Message }) {
			problems = append(problems, p)
		}
	}
	return problems
}
