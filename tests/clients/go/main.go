// franz-go as a client driver: one JSON command a line in, one JSON reply a line out (lib/drivers.py).
// Each file adds its commands to `commands`.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type reply map[string]any

// What every command has.
type common struct {
	Op        string
	Bootstrap string
	Seconds   int
}

func (c common) options(more ...kgo.Opt) []kgo.Opt {
	return append(more,
		kgo.SeedBrokers(strings.Split(c.Bootstrap, ",")...),
		kgo.MetadataMinAge(100*time.Millisecond),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)))
}

var commands = map[string]func(context.Context, json.RawMessage) (reply, error){}

// register names a command whose fields are those of T. Its context ends after `seconds`, a minute by default.
func register[T any](name string, run func(context.Context, T) (reply, error)) {
	commands[name] = func(ctx context.Context, line json.RawMessage) (reply, error) {
		var fields T
		if err := json.Unmarshal(line, &fields); err != nil {
			return nil, err
		}
		return run(ctx, fields)
	}
}

func serve(line json.RawMessage) (reply, error) {
	c := common{Seconds: 60}
	if err := json.Unmarshal(line, &c); err != nil || commands[c.Op] == nil {
		return nil, fmt.Errorf("no such command: %s", line)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(c.Seconds)*time.Second)
	defer cancel()
	return commands[c.Op](ctx, line)
}

func main() {
	if len(os.Args) > 2 {
		application(os.Args[1])
		return
	}
	if len(os.Args) > 1 {
		write(os.Args[1])
		return
	}
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var line json.RawMessage
	for in.Decode(&line) == nil {
		r, err := serve(line)
		if err != nil {
			r = reply{"error": err.Error()}
		}
		r["ok"] = err == nil
		if out.Encode(r) != nil {
			return
		}
	}
}
