package api

import (
	"context"
	"fmt"
	"io"
	"net/url"

	"github.com/qmgrd/qmgrd/internal/ha/recovery"
	"github.com/qmgrd/qmgrd/internal/qmgr"
)

// Backup returns a backup archive. With acceptLoss, a damaged store is backed up too.
func (c *Client) Backup(ctx context.Context, acceptLoss bool) (io.ReadCloser, error) {
	return c.open(ctx, readOnly(post(BackupPath, url.Values{"accept-loss": {fmt.Sprint(acceptLoss)}}, nil)))
}

// Transactions lists the prepared units of work, and with active also the others.
func (c *Client) Transactions(ctx context.Context, active bool) ([]qmgr.Transaction, error) {
	return fetch[[]qmgr.Transaction](ctx, c, get(TransactionsPath, url.Values{"active": {yesNo(active)}}))
}

// Resolve completes a prepared unit of work. action is commit, backout or forget.
func (c *Client) Resolve(ctx context.Context, number uint64, action string) error {
	return c.call(ctx, post(TransactionsPath, url.Values{"number": {fmt.Sprint(number)}, "action": {action}}, nil))
}

// Switch begins a planned switch to the other group, and returns the status before it.
func (c *Client) Switch(ctx context.Context) (recovery.Status, error) {
	return fetch[recovery.Status](ctx, c, post(RecoveryPath, url.Values{"action": {"switch"}}, nil))
}

// Failover forces this group live, and returns the status before that.
func (c *Client) Failover(ctx context.Context, acceptLoss bool) (recovery.Status, error) {
	query := url.Values{"action": {"failover"}, "accept-loss": {fmt.Sprint(acceptLoss)}}
	return fetch[recovery.Status](ctx, c, post(RecoveryPath, query, nil))
}

// Divergence compares this partitioned group with the live one.
func (c *Client) Divergence(ctx context.Context) (recovery.Divergence, error) {
	return fetch[recovery.Divergence](ctx, c, post(RecoveryPath, url.Values{"action": {"compare"}}, nil))
}

// Rejoin makes this group the recovery group. token comes from Divergence.
func (c *Client) Rejoin(ctx context.Context, token string) error {
	_, err := fetch[struct{}](ctx, c, post(RecoveryPath, url.Values{"action": {"rejoin"}, "token": {token}}, nil))
	return err
}
