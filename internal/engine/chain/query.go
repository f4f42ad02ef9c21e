package chain

import (
	"slices"
	"strconv"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// A program only declares its queries (docs/internals/protocol.md, 16.15). The node that takes the submission plans them.

func (g *Graph) declare(uid, name string, properties map[string]string) *Node {
	return g.Add(&Node{
		UID: uid, Name: "SQL: " + uid, FansOut: true, Elsewhere: &holdfastv1.Elsewhere{}, Declares: &holdfastv1.BuiltIn{Name: name, Properties: properties},
	})
}

// TableInput adds an input of a query whose properties name a table.
func (g *Graph) TableInput(uid string, properties map[string]string) *Node {
	return g.declare(uid, traits.SQLInput, properties)
}

// StreamInput adds an input of a query. The codec encodes values as rows, and no value may be provisional.
func StreamInput[T any](s *Stream[T], uid string, properties map[string]string, codec *PortableCodec[T]) *Node {
	n := s.Graph.declare(uid, traits.SQLInput, properties)
	sendTo(Partitioned(s, holdfastv1.Partitioning_PARTITIONING_FORWARD, nil), n, codec)
	properties["bounded"] = strconv.FormatBool(readsOnlyLists(n, map[*Node]bool{}))
	return n
}

func readsOnlyLists(n *Node, seen map[*Node]bool) bool {
	seen[n] = true
	if n.Source != nil {
		return n.Source.IsList
	}
	return len(n.Inputs) > 0 && !slices.ContainsFunc(n.Inputs, func(in Edge) bool { return !seen[in.From] && !readsOnlyLists(in.From, seen) })
}

// Query adds a query, and returns its results.
func Query[T any](g *Graph, uid string, properties map[string]string, inputs []*Node, codec *PortableCodec[T]) *Stream[T] {
	n := g.declare(uid, traits.SQLQuery, properties)
	for _, in := range inputs {
		n.Inputs = append(n.Inputs, Edge{From: in, partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD})
	}
	return resultsOf(g, n, codec)
}

// FollowInQuery returns the properties of a [Graph.TableInput] if n is a source of PostgreSQL's changes, and otherwise nil. The query then
// follows the table by itself, and the job keeps the source only for other readers. n may be nil.
func (n *Node) FollowInQuery() map[string]string {
	if n == nil || !n.RunsOnNodes() {
		return nil
	}
	c := n.Source.OnNodes.Step().GetConnectorSource()
	if c.GetConnector() != "postgres" || c.GetProperties()["emit"] == "inserts" {
		return nil
	}
	n.Source.queried = true
	properties := map[string]string{"table": strings.Join(c.GetPaths(), ", ")}
	for name, text := range c.GetProperties() {
		properties["source."+name] = text
	}
	return properties
}

// SettleQueries removes the sources of a complete job that only queries read.
func (g *Graph) SettleQueries() {
	if !slices.ContainsFunc(g.Nodes, func(n *Node) bool { return n.Declares != nil }) {
		return
	}
	reader := map[*Node]*Node{}
	for _, n := range g.Nodes {
		for _, in := range n.Inputs {
			reader[in.From] = n
		}
	}
	unread := map[*Node]bool{}
	for source, records := range reader {
		if source.Source != nil && source.Source.queried && reader[records] == nil {
			unread[source] = true
			unread[records] = true
		}
	}
	g.Nodes = slices.DeleteFunc(g.Nodes, func(n *Node) bool { return unread[n] })
	for i, n := range g.Nodes {
		n.Order = i
	}
	g.planned = 0
}
