package config

// ScriptKeys lists, for the reference page, the settings that only SQL jobs have. They are not part of a configuration file: the planner
// and package sqljob take them from a script, and validate them.
var ScriptKeys = []*Key{
	{
		Name: "sql.mode", Type: "text", Default: "auto", Values: []Word{{Name: "auto"}, {Name: "incremental"}, {Name: "recomputed"}},
		About: "[Mode](sql-views.md#modes) of views that name none.",
	},
	{
		Name: "sql.independent-views", Type: "bool", Default: "false",
		About: "Let the views of a script [lag and fail independently](sql-views.md#independent-views).",
	},
	{
		Name: "sql.state-ttl", Type: "duration", Derived: "none",
		About: "[Time to live](sql-pipelines.md#time-to-live) of state.",
	},
	{
		Name: "sql.max-pairs", Type: "number", Default: "20000000",
		About: "Pairs after which [an exploding join](sql.md#joins-that-explode) suspends its job.",
	},
	{
		Name: "sql.dead-letter-path", Type: "text", Derived: "none",
		About: "Directory for [dead letters](failed-records.md#dead-letters-in-files).",
	},
	{
		Name: "sql.delegate.timeout", Type: "duration", Default: "30 s", Max: "1 h",
		About: "Timeout of a [delegated](sql.md#delegation) statement.",
	},
	{
		Name: "sql.recompute.share", Type: "decimal", Default: "0.1", Min: "0.001", Max: "1",
		About: "Share of one connection's time for all [recomputed views](sql-views.md#when-a-view-is-recomputed) of a database.",
	},
	{
		Name: "sql.recompute.interval", Type: "duration", Default: "5 s", Min: "1 s",
		About: "Minimum pause between runs of a recomputed view whose inputs are not watched.",
	},
	{
		Name: "sql.recompute.timeout", Type: "duration", Default: "1 h", Min: "1 s",
		About: "Timeout of one run of a recomputed view.",
	},
	{
		Name: "holdfast.subscribers", Type: "text", Derived: "none",
		About: "`ready` confirms that [the database's subscribers](sql-views.md#subscribers) have the job's tables.",
	},
	{
		Name: "holdfast.dumps", Type: "text", Derived: "none",
		About: "`ready` accepts that a role [can no longer dump](sql-views.md#dumps) the whole database.",
	},
}
