package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
)

// `object` is a part of Grafana's JSON model.
type object = map[string]any

var datasource = object{"type": "prometheus", "uid": "${datasource}"}

// `columns` is the width of Grafana's grid.
const columns = 24

// `grid` assigns ids and positions to panels, from left to right.
type grid struct{ id, x, y, height int }

func (g *grid) place(panel object, width, height int) object {
	if g.x+width > columns {
		g.x, g.y = 0, g.y+g.height
	}
	g.id++
	panel["id"], panel["gridPos"] = g.id, object{"x": g.x, "y": g.y, "w": width, "h": height}
	g.x, g.height = g.x+width, height
	return panel
}

func (g *grid) panel(v view) object {
	var targets []object
	for i, q := range v.queries {
		targets = append(targets, object{"refId": string(rune('A' + i)), "expr": q.expression, "legendFormat": q.legend})
	}
	defaults := object{"unit": v.unit, "min": 0}
	panel := object{
		"type": v.kind, "title": v.title, "description": v.description, "datasource": datasource, "targets": targets,
		"fieldConfig": object{"defaults": defaults},
	}
	if v.kind == "stat" {
		panel["options"] = object{"colorMode": "none", "graphMode": "none"}
		targets[0]["instant"] = true // the current value, not the last one recorded
		return g.place(panel, columns/6, 4)
	}
	return g.place(panel, columns/3, 8)
}

// `dashboard` returns the content of the dashboard file, with one panel per line.
func dashboard(metrics []metric) ([]byte, error) {
	if len(metrics) == 0 {
		return nil, errors.New("the page has no table of metrics")
	}
	var g grid
	var panels []object
	for _, v := range overview {
		panels = append(panels, g.panel(v))
	}
	var row object
	for _, m := range metrics {
		if row["title"] != m.section {
			// The row is collapsed, so that its queries run only when a reader expands the row.
			row = g.place(object{"type": "row", "title": m.section, "collapsed": true, "panels": []object{}}, columns, 1)
			panels = append(panels, row)
		}
		row["panels"] = append(row["panels"].([]object), g.panel(m.view()))
	}
	text, err := json.Marshal(object{
		"uid": "holdfast", "title": "Holdfast", "description": "Generated from docs/reference/metrics.md by `make docs`.", "tags": []string{"holdfast"},
		"schemaVersion": 39, "graphTooltip": 1, "refresh": "30s", "time": object{"from": "now-1h", "to": "now"}, "panels": panels,
		"templating": object{"list": []object{
			{"type": "datasource", "name": "datasource", "label": "Prometheus", "query": "prometheus"},
			variable("job", "Cluster", "holdfast_stateserver_node_info", false),
			variable("instance", "Node", "holdfast_stateserver_node_info"+ofCluster, true),
			variable("job_name", "Job", "holdfast_coordinator_job_running"+ofCluster, true),
		}},
	})
	return append(bytes.ReplaceAll(text, []byte(`{"datasource":`), []byte("\n"+`{"datasource":`)), '\n'), err
}

// `variable` returns a dashboard variable that lets the reader choose one value of a label or, if `several` is set, more than one.
func variable(label, title, series string, several bool) object {
	const withTheTimeRange, alphabetical = 2, 1
	v := object{
		"type": "query", "name": label, "label": title, "datasource": datasource, "query": fmt.Sprintf("label_values(%s, %s)", series, label),
		"refresh": withTheTimeRange, "sort": alphabetical,
	}
	if several {
		v["multi"], v["includeAll"], v["allValue"], v["current"] = true, true, ".*", object{"text": "All", "value": "$__all"}
	}
	return v
}
