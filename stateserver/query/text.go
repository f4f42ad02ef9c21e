package query

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/values"
)

// Text answers a query whose keys are text and whose values are JSON.
func (s *Service) Text(ctx context.Context, r *holdfastv1.QueryRequest) (out *holdfastv1.QueryResponse, err error) {
	if r.KeyType != "" && !values.Known(r.KeyType) {
		return nil, failure.InvalidRequest("key_type", fmt.Sprintf("the key type must be string, int64, float64, bool, json or bytes, got %.64q", r.KeyType))
	}
	err = s.serve(ctx, r, r.StateName, func(ctx context.Context, st *state) error {
		as, keyType := proto.CloneOf(st.declared), textType(cmp.Or(r.KeyType, st.keyType))
		as.Ttl = nil
		keys, mapKey, err := encodeKeys(r, keyType, textType(as.MapKeyType))
		if err != nil {
			return err
		}
		answer, err := st.read(ctx, as, keys, mapKey)
		if err != nil {
			return err
		}
		if mapKey != nil {
			as.Kind = holdfastv1.StateKind_STATE_KIND_VALUE
		}
		out, err = asText(answer, keyType, &values.Decoder{Operator: st.operator, Value: as})
		return err
	})
	return out, err
}

// textType returns the type that is used to write keys as text. Message types are treated as bytes.
func textType(declared string) string {
	if declared != "" && !values.Known(declared) {
		return values.Bytes
	}
	return cmp.Or(declared, values.String)
}

func encodeKeys(r *holdfastv1.QueryRequest, keyType, mapKeyType string) (keys [][]byte, mapKey []byte, err error) {
	keys = make([][]byte, len(r.Keys))
	for i, text := range r.Keys {
		if keys[i], err = values.Encode(keyType, text); err != nil {
			return nil, nil, failure.InvalidRequest("keys", fmt.Sprintf("operator %q has keys of the type %s, but %s", r.OperatorUid, keyType, err))
		}
	}
	if r.MapKey != nil {
		if mapKey, err = values.Encode(mapKeyType, *r.MapKey); err != nil {
			return nil, nil, failure.InvalidRequest("map_key", fmt.Sprintf("the map %q has keys of the type %s, but %s", r.StateName, mapKeyType, err))
		}
	}
	return keys, mapKey, nil
}

func asText(answer *simplev1.QueryResponse, keyType string, d *values.Decoder) (*holdfastv1.QueryResponse, error) {
	out := &holdfastv1.QueryResponse{CheckpointId: answer.CheckpointId, NextPageToken: answer.NextPageToken}
	for _, e := range answer.Entries {
		key, err := values.Decode(keyType, e.Key)
		if err != nil {
			return nil, failure.InvalidRequest("key_type", fmt.Sprintf("a key cannot be shown, so name another key type, such as bytes: %s", err))
		}
		text, isString := key.(string)
		if !isString {
			text = values.Text(key)
		}
		entry := &holdfastv1.QueryEntry{Key: text, Found: e.Value != nil}
		if entry.Found {
			value, _, err := d.Decode(e.Value)
			if err == nil {
				entry.Value, err = AsJSON(value)
			}
			if err != nil {
				return nil, misfit(e.Key, err)
			}
		}
		out.Entries = append(out.Entries, entry)
	}
	return out, nil
}

// AsJSON converts a decoded value or entry for an answer. Integers beyond 2^53 become strings.
func AsJSON(value any) (*structpb.Value, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	var tree any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&tree); err != nil {
		return nil, err
	}
	return structpb.NewValue(keepDigits(tree))
}

// keepDigits converts integers to strings wherever conversion to a float64 might round an integer.
func keepDigits(tree any) any {
	switch v := tree.(type) {
	case []any:
		for i := range v {
			v[i] = keepDigits(v[i])
		}
	case map[string]any:
		for name := range v {
			v[name] = keepDigits(v[name])
		}
	case json.Number:
		if n, err := v.Int64(); !strings.ContainsAny(string(v), ".eE") && (err != nil || n > 1<<53 || n < -1<<53) {
			return string(v)
		}
	}
	return tree
}
