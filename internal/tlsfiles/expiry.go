package tlsfiles

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"
)

// Notice is how long before its expiry a certificate is announced. It is less than the 30 days at which cert-manager renews a
// certificate by default.
const Notice = 28 * 24 * time.Hour

// Expiry says when a file stops being usable.
type Expiry struct {
	File File
	// Subject names the certificate that sets the limit.
	Subject string
	IsCA    bool
	At      time.Time
}

// Near reports whether the expiry should be announced at the given time.
func (e Expiry) Near(now time.Time) bool { return e.At.Sub(now) < Notice }

// Describe says which certificate expires when.
func (e Expiry) Describe(now time.Time) string {
	kind, verb := "certificate", "expires"
	if e.IsCA {
		kind = "CA certificate"
	}
	if now.After(e.At) {
		verb = "expired"
	}
	return fmt.Sprintf("the %s %s in %s %s at %s", kind, e.Subject, e.File.Name, verb, e.At.UTC().Format(time.RFC3339))
}

// Expiries returns the expiry of the certificate file and that of the CA file, as far as they are set, for the content in use.
func (s *Source) Expiries() (out []Expiry) {
	m := s.Current()
	var chain []*x509.Certificate
	if m.Cert != nil {
		for _, der := range m.Cert.Certificate {
			if c, err := x509.ParseCertificate(der); err == nil {
				chain = append(chain, c)
			}
		}
		out = append(out, expiryOf(s.files.Cert, slices.MinFunc(chain, byExpiry)))
	}
	if len(m.authorities) == 0 {
		return out
	}
	// While a CA is being changed, the file has both. The old one matters as long as this end's own certificate depends on it.
	needed := slices.DeleteFunc(slices.Clone(m.authorities), func(ca *x509.Certificate) bool {
		return !slices.ContainsFunc(chain, func(c *x509.Certificate) bool { return c.CheckSignatureFrom(ca) == nil })
	})
	if len(needed) == 0 {
		needed = m.authorities
	}
	return append(out, expiryOf(s.files.CA, slices.MaxFunc(needed, byExpiry)))
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

func expiryOf(f File, c *x509.Certificate) Expiry {
	return Expiry{File: f, Subject: subject(c), IsCA: c.IsCA, At: c.NotAfter}
}
