// Package fakekafka starts the Kafka in memory that demos and tests write to.
package fakekafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// New is like [kfake.NewCluster], but the brokers say that they keep records for ever. By itself, kfake reports a retention of a week
// although it deletes nothing, and that would stop a sink whose records are older.
func New(options ...kfake.Opt) (*kfake.Cluster, error) {
	c, err := kfake.NewCluster(options...)
	if err != nil {
		return nil, err
	}
	c.ControlKey(int16(kmsg.DescribeConfigs), func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		asked := request.(*kmsg.DescribeConfigsRequest).Resources
		if len(asked) != 1 || !slices.Equal(asked[0].ConfigNames, []string{"retention.ms"}) {
			return nil, nil, false
		}
		response := request.ResponseKind().(*kmsg.DescribeConfigsResponse)
		response.Resources = []kmsg.DescribeConfigsResponseResource{{
			ResourceType: asked[0].ResourceType, ResourceName: asked[0].ResourceName,
			Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: "retention.ms", Value: new("-1")}},
		}}
		return response, nil, true
	})
	return c, nil
}
