package admin

import (
	"context"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// ListQuotas implements holdfastv1.ClusterService.
func (c *clusterService) ListQuotas(context.Context, *holdfastv1.ListQuotasRequest) (*holdfastv1.ListQuotasResponse, error) {
	out := &holdfastv1.ListQuotasResponse{}
	c.s.node.Read(func(view *coordinator.View, _ *keyed.Store) { out.Quotas, out.Usage = view.Quotas(), view.Usage() })
	return out, nil
}

// SetQuota implements holdfastv1.ClusterService.
func (c *clusterService) SetQuota(ctx context.Context, r *holdfastv1.SetQuotaRequest) (*holdfastv1.SetQuotaResponse, error) {
	request, err := requestID(r.RequestId)
	if err != nil {
		return nil, err
	}
	if err := coordinator.CheckSubject(r.Quota.GetSubject()); err != nil {
		return nil, failure.InvalidRequest("quota.subject", err.Error())
	}
	quota := &holdfastv1.Quota{Subject: r.Quota.Subject, LogBytes: r.Quota.LogBytes, StorageBytes: r.Quota.StorageBytes, Subtasks: r.Quota.Subtasks} // without unknown fields
	if _, err := (&jobService{s: c.s}).propose(ctx, &internalv1.Command{Command: &internalv1.Command_SetQuota{SetQuota: &internalv1.SetQuota{
		Quota: quota, Clear: r.Clear, RequestId: request,
	}}}); err != nil {
		return nil, err
	}
	return &holdfastv1.SetQuotaResponse{}, nil
}
