// Package registry gets the schemas that formats need from Confluent's Schema Registry, through franz-go's client.
package registry

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// Limits of one schema.
const (
	maxReferences = 100
	maxAnswer     = 8 * rows.MaxSchema // JSON escapes the schema
)

// The types of schemas.
const (
	Avro     = "AVRO"
	Protobuf = "PROTOBUF"
	JSON     = "JSON"
)

// ErrNotFound means that the registry itself answered that it has no such subject, version or schema.
var ErrNotFound = errors.New("not found in the registry")

var errNoSuchPath = errors.New("answers with HTTP 404 and no schema")

// Schema is a registered schema.
type Schema struct {
	Type string
	rows.SchemaText
}

// Client is a Schema Registry client. It is safe for concurrent use, and caches nothing. Its methods fail with ErrNotFound, or with
// a *rows.Mismatch for a schema that is refused or too large. Any other error means that the registry is unreachable or refuses the
// login.
type Client struct {
	settings Settings
	env      Env
}

// A `request` is one call of the registry's API.
type request func(context.Context, *sr.Client) (sr.SubjectSchema, error)

func byID(id uint32) request {
	return func(ctx context.Context, api *sr.Client) (sr.SubjectSchema, error) {
		s, err := api.SchemaByID(ctx, int(id))
		return sr.SubjectSchema{Schema: s}, err
	}
}

// byVersion requests a version of a subject. The version -1 is the newest.
func byVersion(subject string, version int) request {
	return func(ctx context.Context, api *sr.Client) (sr.SubjectSchema, error) {
		return api.SchemaByVersion(ctx, subject, version)
	}
}

// ByID returns the schema with the given id. Ids are unique only within a context, which the registry determines from `subject`. If
// `subject` names no context, the schema does not have to be registered under `subject`.
func (c *Client) ByID(ctx context.Context, id uint32, subject string) (Schema, error) {
	s, err := c.fetch(ctx, byID(id), contextOf(subject), sr.Subject(subject))
	if errors.Is(err, ErrNotFound) && contextOf(subject) == "" {
		return c.fetch(ctx, byID(id), "")
	}
	return s, err
}

// contextOf returns the prefix ":.name:" of a subject, or "".
func contextOf(subject string) string {
	if name, _, ok := strings.Cut(strings.TrimPrefix(subject, ":"), ":"); ok && strings.HasPrefix(subject, ":.") {
		return ":" + name + ":"
	}
	return ""
}

// ByGUID returns the schema with the given GUID.
func (c *Client) ByGUID(ctx context.Context, guid string) (Schema, error) {
	s, err := c.fetch(ctx, func(ctx context.Context, api *sr.Client) (sr.SubjectSchema, error) {
		return api.SchemaByGUID(ctx, guid)
	}, "")
	if errors.Is(err, errNoSuchPath) { // either the registry is older than GUIDs, or the URL is wrong
		if _, other := c.call(ctx, byID(math.MaxInt32)); other == nil || errors.Is(other, ErrNotFound) {
			err = ErrNotFound
		}
	}
	return s, err
}

// Latest returns the id of a subject's newest schema.
func (c *Client) Latest(ctx context.Context, subject string) (uint32, error) {
	d, err := c.call(ctx, byVersion(subject, -1))
	return uint32(d.ID), err
}

// Find returns the id of a schema in a subject. If `register` is set and the subject lacks the schema, Find registers the schema.
func (c *Client) Find(ctx context.Context, subject, schemaType, text string, register bool) (uint32, error) {
	schema := sr.Schema{Schema: text}
	if err := schema.Type.UnmarshalText([]byte(schemaType)); err != nil {
		return 0, err
	}
	d, err := c.call(ctx, func(ctx context.Context, api *sr.Client) (sr.SubjectSchema, error) {
		if !register {
			return api.LookupSchema(ctx, subject, schema)
		}
		id, err := api.RegisterSchema(ctx, subject, schema, -1, -1)
		return sr.SubjectSchema{ID: id}, err
	})
	return uint32(d.ID), err
}

// `fetch` returns a schema with its references. A reference whose subject names no context is looked up in the context that
// `prefix` names.
func (c *Client) fetch(ctx context.Context, r request, prefix string, params ...sr.Param) (Schema, error) {
	d, err := c.call(sr.WithParams(ctx, params...), r)
	s := Schema{Type: d.Type.String(), SchemaText: rows.SchemaText{Text: d.Schema.Schema}}
	if err == nil {
		err = c.follow(ctx, &s, d.References, prefix, map[string]bool{})
	}
	return s, err
}

func (c *Client) follow(ctx context.Context, s *Schema, references []sr.SchemaReference, prefix string, seen map[string]bool) error {
	for _, r := range references {
		if seen[r.Name] {
			continue
		}
		seen[r.Name] = true
		if len(seen) > maxReferences {
			return rows.Mismatched("a schema has more than %d references", maxReferences)
		}
		if contextOf(r.Subject) == "" {
			r.Subject = prefix + r.Subject
		}
		d, err := c.call(sr.WithParams(ctx, sr.ShowDeleted), byVersion(r.Subject, r.Version))
		if errors.Is(err, ErrNotFound) {
			return rows.Mismatched("a schema refers to version %d of the subject %q, which the registry does not have", r.Version, r.Subject)
		}
		if err == nil {
			err = c.follow(ctx, s, d.References, contextOf(r.Subject), seen)
		}
		if err != nil {
			return err
		}
		s.References = append(s.References, rows.NamedSchema{Name: r.Name, Text: d.Schema.Schema})
	}
	return nil
}

// `call` makes a request with the current login.
func (c *Client) call(ctx context.Context, r request) (d sr.SubjectSchema, _ error) {
	api, err := c.logIn()
	if err != nil {
		return d, err
	}
	d, err = r(ctx, api)
	if _, cut := errors.AsType[*http.MaxBytesError](err); cut || len(d.Schema.Schema) > rows.MaxSchema {
		return d, rows.Mismatched("a schema is larger than 1 MiB")
	}
	if refusal, ok := errors.AsType[*sr.ResponseError](err); ok {
		return d, c.failure(refusal)
	}
	if unreachable, ok := errors.AsType[*url.Error](err); ok {
		return d, fmt.Errorf("the registry %s cannot be reached: %w", c.settings.URL, unreachable.Err)
	}
	if err != nil || d.Schema.Schema == "" && d.ID == 0 {
		return d, c.failure(&sr.ResponseError{StatusCode: http.StatusOK})
	}
	return d, nil
}

// `limited` is a transport that limits the size of answers, because the registry's client reads all of an answer.
type limited struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (l limited) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := l.next.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, maxAnswer)
	}
	return response, err
}

// `failure` converts an error response to an error, based on the registry's own error codes. A plain 404 from a proxy or a wrong
// URL must not be taken for a missing schema, which would fail records. The error quotes a response only if the response comes from
// a registry.
func (c *Client) failure(d *sr.ResponseError) error {
	status := d.StatusCode
	switch {
	case status == http.StatusNotFound && slices.Contains([]int{40401, 40402, 40403}, d.ErrorCode):
		return ErrNotFound
	case status == http.StatusForbidden && d.ErrorCode != 0:
		return fmt.Errorf("the registry %s denies the request (HTTP %d): %.500s; give the login access to the subject, "+
			"or register the schema yourself if it may only read", c.settings.URL, status, d.Message)
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return fmt.Errorf("the registry %s refuses the login (HTTP %d); check registry.user and registry.password, or registry.token", c.settings.URL, status)
	case (status == http.StatusConflict || status == http.StatusUnprocessableEntity) && d.ErrorCode != 0:
		return rows.Mismatched("the registry refuses the schema: %.500s", d.Message)
	case status == http.StatusNotFound:
		return fmt.Errorf("the registry %s %w; if this persists, check registry.url", c.settings.URL, errNoSuchPath)
	}
	return fmt.Errorf("the registry %s answers with HTTP %d and no schema; if this persists, check registry.url", c.settings.URL, status)
}
