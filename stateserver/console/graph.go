package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// Sizes in the job graph, in pixels.
const (
	boxWidth = 188
	// boxBase is the height of a box without any operators. Each operator adds one line of lineHeight.
	boxBase, lineHeight = 84, 17
	// laneWidth is the space reserved for an edge in each layer that the edge passes through.
	laneWidth = 16
	margin    = 12
	// These are the widths up to which a drawing is scaled down to fit, for the left-to-right and the top-to-bottom layout. A wider
	// drawing from left to right is left out, because its end would be hidden. A wider one from top to bottom scrolls.
	fitWidthAcross, fitWidthDown = 1500, 460
)

// graph is drawn twice: from left to right, and for narrow screens from top to bottom.
type graph struct{ Drawings []drawing }

type drawing struct {
	Class         string
	Width, Height int
	Boxes         []box
	Arrows        []arrow
}

type box struct {
	X, Y, Width, Height int
	// Class indicates whether the box's chain is idle, busy or back-pressured.
	Class       string
	Current     bool
	Path, Title string
	Names       []label
	// Tree is an SVG path that connects the branches among the names.
	Tree string
	// Foot is the vertical position at which the box's figures begin.
	Foot                 int
	Subtasks, Load, Last string
	Shares               *load
}

type label struct {
	X, Y        int
	Text, Class string
}

type arrow struct {
	Line, Head string
	Tone       tone
	// X and Y are the middle of the upper edge of the arrow's tag. Left is the offset from there to the tag's left edge.
	X, Y, Left, Width, Height int
	Labels                    []label
}

// `place` is the position, within a layer, of a chain or of an edge that passes through the layer.
type place struct {
	chain  *jobview.Chain
	before []*place
	// `along` and `across` are the coordinates of the place's corner, parallel and perpendicular to the flow. `length` and
	// `breadth` give its size.
	along, across, length, breadth int
}

// route lists the places that an edge connects, including the places that the edge passes through.
type route struct {
	edge   *jobview.Edge
	places []*place
}

// layOut assigns chains to layers. A chain goes into the layer that follows the layers of its inputs. A source goes into the layer
// just before the first chain that reads from it.
func layOut(chains []*jobview.Chain) (layers [][]*place, routes []route) {
	depth, firstReader := map[*jobview.Chain]int{}, map[*jobview.Chain]int{}
	for _, c := range chains {
		for _, e := range c.Inputs {
			depth[c] = max(depth[c], depth[e.From]+1)
		}
		for _, e := range c.Inputs {
			firstReader[e.From] = min(cmp.Or(firstReader[e.From], depth[c]), depth[c])
		}
	}
	put := func(layer int, p *place) *place {
		for len(layers) <= layer {
			layers = append(layers, nil)
		}
		layers[layer] = append(layers[layer], p)
		return p
	}
	of := map[*jobview.Chain]*place{}
	for _, c := range chains {
		if len(c.Inputs) == 0 {
			depth[c] = max(firstReader[c]-1, 0)
		}
		of[c] = put(depth[c], &place{chain: c})
		for _, e := range c.Inputs {
			way := []*place{of[e.From]}
			for layer := depth[e.From] + 1; layer < depth[c]; layer++ {
				way = append(way, put(layer, &place{before: []*place{way[len(way)-1]}}))
			}
			of[c].before = append(of[c].before, way[len(way)-1])
			routes = append(routes, route{e, append(way, of[c])})
		}
	}
	// Each place goes near its predecessors, so that few edges cross.
	for i := 1; i < len(layers); i++ {
		middle := func(p *place) float64 {
			sum := 0
			for _, b := range p.before {
				sum += slices.Index(layers[i-1], b)
			}
			if len(p.before) == 0 {
				return float64(len(layers[i-1]))
			}
			return float64(sum) / float64(len(p.before))
		}
		slices.SortStableFunc(layers[i], func(a, b *place) int { return cmp.Compare(middle(a), middle(b)) })
	}
	return layers, routes
}

// drawGraph draws the chains of a job. `current` is the selected chain, if any.
func drawGraph(j *job, current *jobview.Chain) *graph {
	layers, routes := layOut(j.chains)
	g := &graph{}
	for _, dir := range []direction{{gap: 124, spacing: 28}, {down: true, gap: 100, spacing: 12}} {
		d := drawing{Class: "across"}
		d.Width, d.Height = dir.xy(dir.arrange(layers))
		if dir.down {
			d.Class = "down"
		}
		if !dir.down && d.Width > fitWidthAcross {
			continue
		}
		if d.Width <= fitWidthDown || !dir.down {
			d.Class += " fit"
		}
		for _, p := range slices.Concat(layers...) {
			if p.chain != nil {
				b := newBox(j, p.chain)
				b.X, b.Y = dir.xy(p.along, p.across)
				b.Current = p.chain == current
				d.Boxes = append(d.Boxes, b)
			}
		}
		for _, r := range routes {
			d.Arrows = append(d.Arrows, dir.arrow(r))
		}
		g.Drawings = append(g.Drawings, d)
	}
	return g
}

// direction is a direction of flow, with the spacing between layers and within a layer.
type direction struct {
	down         bool
	gap, spacing int
}

// xy converts coordinates along and across the flow into x and y, and back.
func (d direction) xy(along, across int) (int, int) {
	if d.down {
		return across, along
	}
	return along, across
}

func (d direction) point(along, across int) string {
	x, y := d.xy(along, across)
	return fmt.Sprintf("%d %d", x, y)
}

// `arrange` sets the coordinates of each place, and returns the size of the whole drawing.
func (d direction) arrange(layers [][]*place) (length, breadth int) {
	length = margin
	breadths := make([]int, len(layers))
	for i, layer := range layers {
		longest := 0
		for _, p := range layer {
			p.length, p.breadth = 0, laneWidth
			if p.chain != nil {
				p.length, p.breadth = d.xy(boxWidth, boxHeight(p.chain))
			}
			p.along, p.across = length, breadths[i]
			breadths[i] += p.breadth + d.spacing
			longest = max(longest, p.length)
		}
		for _, p := range layer {
			p.length = cmp.Or(p.length, longest)
		}
		length, breadth = length+longest+d.gap, max(breadth, breadths[i])
	}
	for i, layer := range layers {
		for _, p := range layer {
			p.across += margin + (breadth-breadths[i])/2
		}
	}
	return length - d.gap + margin, breadth - d.spacing + 2*margin
}

func (d direction) arrow(r route) arrow {
	const head = 8
	var line strings.Builder
	var a arrow
	var end, at int
	for i, to := range r.places[1:] {
		from := r.places[i]
		start, begin := from.along+from.length, from.across+from.breadth/2
		end, at = to.along, to.across+to.breadth/2
		if i == 0 {
			line.WriteString("M" + d.point(start, begin))
		}
		if to.chain != nil { // edges arrive side by side
			n := slices.Index(to.chain.Inputs, r.edge)
			end, at = end-head, to.across+to.breadth*(2*rank(to, n)+1)/(2*len(to.before))
		}
		half := (start + end) / 2
		fmt.Fprintf(&line, "L%sC%s %s %s", d.point(start, begin), d.point(half, begin), d.point(half, at), d.point(end, at))
		if i == 0 {
			x, y := d.xy(half, (begin+at)/2)
			a = labelled(r.edge, x, y)
		}
	}
	a.Line, a.Head = line.String(), "M"+d.point(end, at-5)+"L"+d.point(end+head, at)+"L"+d.point(end, at+5)+"Z"
	return a
}

// `rank` returns the position of a chain's input n among that chain's inputs, ordered across the flow.
func rank(p *place, n int) (before int) {
	for i, b := range p.before {
		if cmp.Or(cmp.Compare(b.across, p.before[n].across), cmp.Compare(i, n)) < 0 {
			before++
		}
	}
	return before
}

// `labelled` returns an arrow whose tag shows the edge's label and is centred on (x, y).
func labelled(e *jobview.Edge, x, y int) arrow {
	const tagLine = 14
	a := arrow{X: x, Labels: []label{{Text: word(e.Partitioning, "PARTITIONING_"), Class: "kind"}}}
	if rate := edgeRate(e); rate != "" {
		a.Labels = append(a.Labels, label{Text: rate, Class: "rate"})
	}
	_, a.Tone = pressure(e.From.Flow)
	if a.Tone != good {
		a.Labels = append(a.Labels, label{Text: "waits " + percent(waitShare(e.From.Flow)), Class: "waits"})
	}
	for i, l := range a.Labels {
		a.Labels[i].Y, a.Width = (i+1)*tagLine, max(a.Width, min(utf8.RuneCountInString(l.Text)*7+12, 100))
	}
	a.Height = len(a.Labels)*tagLine + 7
	a.Left, a.Y = -a.Width/2, y-a.Height/2
	return a
}

func boxHeight(c *jobview.Chain) int { return boxBase + lineHeight*len(c.Shown) }

func newBox(j *job, c *jobview.Chain) box {
	b := box{Width: boxWidth, Height: boxHeight(c), Class: "unknown", Path: j.operatorLink(c.UID()).Path, Shares: loadOf(c.Flow), Load: strings.ToLower(chainStatus(c).Text)}
	b.Foot = b.Height - boxBase + 12
	b.Subtasks = fmt.Sprintf("× %d", c.Operators[0].GetParallelism())
	b.addNames(j, c)
	if b.Shares != nil {
		b.Class, b.Load = "idle", fmt.Sprintf("busy %s, waits %s", percent(b.Shares.Busy), percent(waitShare(c.Flow)))
		if c.MostBackpressuredMs >= jobview.BackpressuredMs {
			b.Class = "backpressured"
		} else if c.IsBusy() {
			b.Class = "busy"
		}
	}
	switch {
	case c.Lag != nil:
		b.Last = "lag " + count(*c.Lag)
	case c.Watermark != nil:
		b.Last = "time " + behind(*c.Watermark)
	case c.In != nil:
		b.Last = short(*c.In) + " records/s"
	}
	return b
}
