# The HTTP route of each method, as a service configuration of google.api. `make proto` generates gateway/ from it.
# GET changes nothing and takes its fields from path and query; POST takes them from path and body.
type: google.api.Service
config_version: 3
http:
  rules:
    - {selector: holdfast.v1.JobService.List, get: "/api/v1/jobs"}
    - {selector: holdfast.v1.JobService.Submit, post: "/api/v1/jobs", body: "*"}
    - {selector: holdfast.v1.JobService.SubmitSql, post: "/api/v1/sql", body: "*"}
    - {selector: holdfast.v1.JobService.VerifySql, post: "/api/v1/jobs/{job}/verify", body: "*"}
    - {selector: holdfast.v1.JobService.ReadHistory, get: "/api/v1/jobs/{job}/history"}
    - {selector: holdfast.v1.JobService.Describe, get: "/api/v1/jobs/{job}"}
    - {selector: holdfast.v1.JobService.Watch, get: "/api/v1/jobs/{job}/watch"}
    - {selector: holdfast.v1.JobService.ListMetrics, get: "/api/v1/jobs/{job}/metrics"}
    - {selector: holdfast.v1.JobService.Peek, get: "/api/v1/jobs/{job}/operators/{operator}/peek"}
    - {selector: holdfast.v1.JobService.ReadLogs, get: "/api/v1/jobs/{job}/logs"}
    - {selector: holdfast.v1.JobService.Attach, post: "/api/v1/jobs/{job}/attach", body: "*"}
    - {selector: holdfast.v1.JobService.Cancel, post: "/api/v1/jobs/{job}/cancel", body: "*"}
    - {selector: holdfast.v1.JobService.Resume, post: "/api/v1/jobs/{job}/resume", body: "*"}
    - {selector: holdfast.v1.JobService.Stop, post: "/api/v1/jobs/{job}/stop", body: "*"}
    - {selector: holdfast.v1.JobService.Rescale, post: "/api/v1/jobs/{job}/rescale", body: "*"}
    - {selector: holdfast.v1.JobService.Rollback, post: "/api/v1/jobs/{job}/rollback", body: "*"}
    - {selector: holdfast.v1.JobService.Lock, post: "/api/v1/jobs/{job}/lock", body: "*"}
    - {selector: holdfast.v1.JobService.Seek, post: "/api/v1/jobs/{job}/seek", body: "*"}
    - {selector: holdfast.v1.JobService.ListCheckpoints, get: "/api/v1/jobs/{job}/checkpoints"}
    - {selector: holdfast.v1.JobService.TriggerCheckpoint, post: "/api/v1/jobs/{job}/checkpoints", body: "*"}
    - {selector: holdfast.v1.JobService.DescribeCheckpoint, get: "/api/v1/jobs/{job}/checkpoints/{checkpoint_id}"}
    - {selector: holdfast.v1.JobService.TriggerSavepoint, post: "/api/v1/jobs/{job}/savepoints", body: "*"}
    - {selector: holdfast.v1.JobService.DisposeSavepoint, post: "/api/v1/savepoints/dispose", body: "*"}
    - {selector: holdfast.v1.JobService.GetOperation, get: "/api/v1/operations/{operation_id}"}
    - {selector: holdfast.v1.JobService.ResolveSink, post: "/api/v1/jobs/{job}/sinks/resolve", body: "*"}
    - {selector: holdfast.v1.JobService.RedirectSink, post: "/api/v1/jobs/{job}/sinks/redirect", body: "*"}
    - {selector: holdfast.v1.JobService.DiscardOutput, post: "/api/v1/jobs/{job}/sinks/discard", body: "*"}
    - {selector: holdfast.v1.JobService.ReadOutput, get: "/api/v1/jobs/{job}/sinks/record"}
    - {selector: holdfast.v1.JobService.LendLogins, post: "/api/v1/jobs/{job}/logins", body: "*"}
    - {selector: holdfast.v1.JobService.ReportProcessExit, post: "/api/v1/processes/exit", body: "*"}

    - {selector: holdfast.v1.StateService.Scan, get: "/api/v1/jobs/{state.job}/operators/{state.operator_uid}/states/{state.state_name}"}
    - {selector: holdfast.v1.StateService.Get, post: "/api/v1/jobs/{state.job}/operators/{state.operator_uid}/states/{state.state_name}/get", body: "*"}
    - {selector: holdfast.v1.StateService.Query, get: "/api/v1/jobs/{job}/operators/{operator_uid}/states/{state_name}/query"}
    - {selector: holdfast.v1.StateService.DescribeSnapshot, get: "/api/v1/snapshots"}
    - {selector: holdfast.v1.StateService.WriteSnapshot, post: "/api/v1/snapshots", body: "*"}
    - {selector: holdfast.v1.StateService.ReadSnapshot, post: "/api/v1/snapshots/read", body: "*"}
    - {selector: holdfast.v1.StateService.VerifySnapshot, get: "/api/v1/snapshots/verify"}

    - {selector: holdfast.v1.ClusterService.Describe, get: "/api/v1/cluster"}
    - {selector: holdfast.v1.ClusterService.VerifyReplicas, post: "/api/v1/cluster/verify", body: "*"}
    - {selector: holdfast.v1.ClusterService.AddNode, post: "/api/v1/cluster/nodes", body: "*"}
    - {selector: holdfast.v1.ClusterService.RemoveNode, post: "/api/v1/cluster/nodes/{node}/remove", body: "*"}
    - {selector: holdfast.v1.ClusterService.TransferLeadership, post: "/api/v1/cluster/leader", body: "*"}
    - {selector: holdfast.v1.ClusterService.SaveSnapshot, get: "/api/v1/cluster/snapshot"}
    - {selector: holdfast.v1.ClusterService.RecoverCluster, post: "/api/v1/cluster/recover", body: "*"}
    - {selector: holdfast.v1.ClusterService.ListBackups, get: "/api/v1/cluster/backups"}
    - {selector: holdfast.v1.ClusterService.ListQuotas, get: "/api/v1/cluster/quotas"}
    - {selector: holdfast.v1.ClusterService.SetQuota, post: "/api/v1/cluster/quotas", body: "*"}

    - {selector: holdfast.v1.AccessService.WhoAmI, get: "/api/v1/access/whoami"}
    - {selector: holdfast.v1.AccessService.GetRules, get: "/api/v1/access/rules"}
    - {selector: holdfast.v1.AccessService.SetRules, post: "/api/v1/access/rules", body: "*"}
