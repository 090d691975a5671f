// "share": a member of a share group, as cases/share_groups.py describes it.
package main

import (
	"context"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

type share struct {
	common
	Topic, Group string
	Deliveries   int
}

func init() {
	register("share", func(ctx context.Context, c share) (reply, error) {
		client, err := kgo.NewClient(c.options(kgo.ShareGroup(c.Group), kgo.ConsumeTopics(c.Topic))...)
		if err != nil {
			return nil, err
		}
		defer client.Close()
		verdicts := map[string]kgo.AckStatus{"accept": kgo.AckAccept, "release": kgo.AckRelease, "reject": kgo.AckReject}
		var seen [][]any
		for len(seen) < c.Deliveries {
			fetches := client.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				return nil, err
			}
			for _, r := range fetches.Records() {
				seen = append(seen, []any{string(r.Value), r.DeliveryCount()})
				r.Ack(verdicts[strings.Fields(string(r.Value))[0]])
			}
			if err := client.FlushAcks(ctx); err != nil {
				return nil, err
			}
		}
		return reply{"seen": seen}, nil
	})
}
