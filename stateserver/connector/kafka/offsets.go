package kafka

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	client "github.com/holdfast-io/holdfast/clients/go/kafka"
)

// The properties that say where a source starts and stops have these prefixes, as in Flink.
const (
	startPrefix = "scan.startup"
	stopPrefix  = "scan.bounded"
)

// offsetSuffixes are the endings of the properties that takeOffsets reads.
var offsetSuffixes = []string{".mode", ".timestamp-millis", ".reset-strategy", ".specific-offsets"}

// takeOffsets removes the properties with the given prefix, and returns the offsets that they describe, or nil if there are no such
// properties.
func takeOffsets(properties map[string]string, prefix string) (*client.OffsetsInitializer, error) {
	mode, given := properties[prefix+".mode"]
	if !given {
		return nil, nil
	}
	delete(properties, prefix+".mode")
	var offsets client.OffsetsInitializer
	switch mode {
	case "earliest-offset":
		offsets = client.Earliest()
	case "latest-offset":
		offsets = client.Latest()
	case "timestamp":
		text := take(properties, prefix+".timestamp-millis")
		ms, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%s.timestamp-millis must be a number of milliseconds since 1970, got %.40q", prefix, text)
		}
		offsets = client.Timestamp(ms)
	case "group-offsets":
		reset := client.OffsetResetStrategy(take(properties, prefix+".reset-strategy"))
		offsets = client.CommittedOffsets(cmp.Or(reset, client.ResetNone))
	case "specific-offsets":
		each, err := parseOffsets(take(properties, prefix+".specific-offsets"))
		if err != nil {
			return nil, fmt.Errorf("%s.specific-offsets: %w", prefix, err)
		}
		offsets = client.Offsets(each)
	default:
		return nil, fmt.Errorf("the mode of offsets must be earliest-offset, latest-offset, group-offsets, timestamp or specific-offsets, got %.40q", mode)
	}
	return &offsets, nil
}

var partitionOffset = regexp.MustCompile(`^topic:([^,]*),partition:(\d+),offset:(-?\d+)$`)

// parseOffsets reads a list such as "topic:a,partition:0,offset:42;topic:a,partition:1,offset:300".
func parseOffsets(list string) (map[client.TopicPartition]int64, error) {
	each := map[client.TopicPartition]int64{}
	if list == "" {
		return each, nil
	}
	for item := range strings.SplitSeq(list, ";") {
		parts := partitionOffset.FindStringSubmatch(item)
		if parts == nil {
			return nil, fmt.Errorf("each item must have the form topic:NAME,partition:0,offset:42, got %.100q", item)
		}
		partition, err := strconv.ParseUint(parts[2], 10, 32)
		if err != nil {
			return nil, fmt.Errorf("the partition in %.100q is too large", item)
		}
		offset, err := strconv.ParseInt(parts[3], 10, 64)
		if err != nil {
			return nil, fmt.Errorf("the offset in %.100q is too large", item)
		}
		each[client.TopicPartition{Topic: parts[1], Partition: uint32(partition)}] = offset
	}
	return each, nil
}
