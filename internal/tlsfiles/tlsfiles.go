// Package tlsfiles loads certificates from files and picks up changes to the files, so that certificates can be rotated without a
// restart.
//
// The files are read at every handshake, and parsed when their content has changed. That costs a few microseconds per handshake,
// and needs no timer, no goroutine, and no watcher that could miss an event. It works with files that are replaced, written in
// place, or reached through links that are switched. Errors name each file together with the setting that refers to the file.
package tlsfiles

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"
)

// File is the path of a file, and the name of the setting that supplied the path.
type File struct{ Setting, Name string }

// Files names the TLS files of one end of a connection.
type Files struct {
	// Cert holds this end's certificate, followed by any intermediate certificates, and Key holds the certificate's private key.
	// Both files are PEM. If they are not set, this end presents no certificate.
	Cert, Key File
	// CA holds the trusted CA certificates, in PEM.
	CA File
	// Optional lets clients connect to a server without a certificate. A certificate that a client does present must still be
	// issued by CA.
	Optional bool
}

// Missing describes a file that is not set although another setting requires it.
type Missing struct {
	// Setting names the setting that is not set.
	Setting string
	// Because says why the setting is needed.
	Because string
}

// Error implements error.
func (m *Missing) Error() string { return m.Setting + ": it is not set, and " + m.Because }

// Incomplete reports a certificate without its key, or a key without its certificate. It returns nil if nothing is missing.
func (f Files) Incomplete() *Missing {
	switch {
	case f.Cert.Name != "" && f.Key.Name == "":
		return &Missing{f.Key.Setting, fmt.Sprintf("%s is %s, which needs its key", f.Cert.Setting, f.Cert.Name)}
	case f.Cert.Name == "" && f.Key.Name != "":
		return &Missing{f.Cert.Setting, fmt.Sprintf("%s is %s, which needs its certificate", f.Key.Setting, f.Key.Name)}
	}
	return nil
}

// Material is the parsed content of the files at the time they were read.
type Material struct {
	// Cert is nil if there is no certificate.
	Cert *tls.Certificate
	// Roots is nil if there is no CA file.
	Roots *x509.CertPool
	// `authorities` holds the certificates in Roots.
	authorities []*x509.Certificate
}

// Source provides the current content of the files. It is safe for concurrent use.
type Source struct {
	files Files
	check func(*Material) error
	log   *slog.Logger

	mu     sync.Mutex
	now    *Material
	raw    [][]byte // what now was made of
	warned string
}

// Open reads all files that are set. If `check` is not nil, `check` is called to validate the material now and after every change.
// If `log` is not nil, changes are logged there.
func Open(files Files, check func(*Material) error, log *slog.Logger) (*Source, error) {
	if m := files.Incomplete(); m != nil {
		return nil, m
	}
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	if check == nil {
		check = func(*Material) error { return nil }
	}
	s := &Source{files: files, check: check, log: log}
	raw, err := s.read()
	if err != nil {
		return nil, err
	}
	if s.now, err = s.parse(raw); err != nil {
		return nil, err
	}
	s.raw = raw
	return s, nil
}

// Files returns the files that the source reads.
func (s *Source) Files() Files { return s.files }

// Current returns the current content of the files. If that content is unusable, for example while only one of two files has been
// replaced, Current returns the previous content and logs why.
func (s *Source) Current() *Material {
	s.mu.Lock()
	defer s.mu.Unlock()
	raw, err := s.read()
	if err == nil && slices.EqualFunc(raw, s.raw, bytes.Equal) {
		s.warned = ""
		return s.now
	}
	var m *Material
	if err == nil {
		m, err = s.parse(raw)
	}
	if err != nil {
		if text := err.Error(); text != s.warned {
			s.warned = text
			s.log.Warn("the changed TLS files are invalid; the previous ones stay in use", "error", err)
		}
		return s.now
	}
	s.now, s.raw, s.warned = m, raw, ""
	s.log.Info("TLS files have changed and are in use", "files", s.describe())
	return s.now
}

func (s *Source) describe() string {
	if s.now.Cert == nil {
		return s.files.CA.Name
	}
	return fmt.Sprintf("%s (%s, until %s)", s.files.Cert.Name, subject(s.now.Cert.Leaf), s.now.Cert.Leaf.NotAfter.UTC().Format(time.RFC3339))
}

// `read` returns the content of the certificate, key and CA files, with nil for each file that is not set.
func (s *Source) read() ([][]byte, error) {
	out := make([][]byte, 3)
	var errs []error
	for i, f := range []File{s.files.Cert, s.files.Key, s.files.CA} {
		if f.Name == "" {
			continue
		}
		b, err := os.ReadFile(f.Name)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", f.Setting, err))
			continue
		}
		out[i] = b
	}
	return out, errors.Join(errs...)
}
