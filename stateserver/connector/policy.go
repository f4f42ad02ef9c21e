package connector

import (
	"fmt"
	"maps"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/settings"
	"github.com/holdfast-io/holdfast/stateserver/publish"
)

// policyPrefix is the common prefix of the keys of [PolicySettings].
const policyPrefix = "rejected-rows."

// PolicySettings are properties of every exactly-once sink. These properties apply if the job skips failed records or keeps failed
// records as dead letters.
type PolicySettings struct {
	InARow int    `key:"rejected-rows.tolerable-in-a-row" default:"100" min:"0" max:"10000" doc:"Rows that the target may reject in a row before the sink stops. 0: any number."`
	Share  string `key:"rejected-rows.tolerable-share" default:"0.01" doc:"Share of a minute's rows that the target may reject before the sink stops. It counts from 100 rejections on. 1: any share."`
}

// PolicyOf returns the limits on rejected rows that a sink's properties set.
func PolicyOf(properties map[string]string) (publish.Policy, error) {
	own := maps.Clone(properties)
	maps.DeleteFunc(own, func(key, _ string) bool { return !strings.HasPrefix(key, policyPrefix) })
	var s PolicySettings
	if err := settings.Fill(own, &s); err != nil {
		return publish.Policy{}, err
	}
	if share, err := strconv.ParseFloat(s.Share, 64); err == nil && share >= 0 && share <= 1 {
		return publish.Policy{InARow: uint64(s.InARow), Share: share}, nil
	}
	return publish.Policy{}, fmt.Errorf("rejected-rows.tolerable-share must be a number from 0 to 1, got %.40q", s.Share)
}

// WithoutPolicy returns the properties that are not [PolicySettings].
func WithoutPolicy(properties map[string]string) map[string]string {
	properties = maps.Clone(properties)
	maps.DeleteFunc(properties, func(key, _ string) bool { return strings.HasPrefix(key, policyPrefix) })
	return properties
}
