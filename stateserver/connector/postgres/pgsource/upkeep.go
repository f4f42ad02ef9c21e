package pgsource

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/stateserver/connector"
)

// Slot implements [connector.SlotHolder]. It also protects the application while the job does not read (P9).
func (Connector) Slot(ctx context.Context, spec connector.Spec, env *connector.Env) (connector.Slot, error) {
	c, err := parseForSlot(spec, env)
	if err != nil {
		return connector.Slot{}, err
	}
	db, err := c.dial(ctx)
	if err != nil {
		text, _ := c.explain(err)
		return connector.Slot{Name: c.slot()}, errors.New(text)
	}
	defer db.close()
	return c.visitSlot(ctx, db)
}

// SlotOver is like [Connector.Slot] on a connection that the caller keeps.
func SlotOver(ctx context.Context, pg *pgconn.PgConn, spec connector.Spec, env *connector.Env) (connector.Slot, error) {
	c, err := parseForSlot(spec, env)
	if err != nil {
		return connector.Slot{}, err
	}
	return c.visitSlot(ctx, &session{pg})
}

func (c *config) visitSlot(ctx context.Context, db *session) (connector.Slot, error) {
	status := connector.Slot{Name: c.slot()}
	s, err := c.readSlot(ctx, db)
	if err == nil {
		_ = c.keepUpdatesWorking(ctx, db) // the next visit tries again, and a reader says what it cannot repair
	}
	switch {
	case err != nil:
		text, _ := c.explain(err)
		return status, errors.New(text)
	case !s.Exists:
		return status, connector.ErrNoSlot
	case s.Invalidated:
		return status, errors.New("the server has invalidated the slot")
	}
	status.RetainedBytes, status.SafeBytes = s.Retained, s.Safe
	return status, nil
}

// Release implements [connector.SlotHolder]. It drops the slot and the publication that have the source's own name, and never those of
// the user (P5). A slot that is in use is not taken from its reader, which may belong to a new job of the same name.
func (Connector) Release(ctx context.Context, spec connector.Spec, env *connector.Env) error {
	c, err := parseForSlot(spec, env)
	if err != nil {
		return fmt.Errorf("%w: %w", connector.ErrSlotStays, err)
	}
	if err = c.release(ctx); err == nil {
		return nil
	}
	text, lasting := c.explain(err)
	if lasting {
		return fmt.Errorf("%w: %s; run: SELECT pg_drop_replication_slot('%s'); DROP PUBLICATION IF EXISTS %[3]s;", connector.ErrSlotStays, text, c.name)
	}
	return errors.New(text)
}

func (c *config) release(ctx context.Context) error {
	db, err := c.dial(ctx)
	if err != nil {
		return err
	}
	defer db.close()
	var found struct{}
	const drop = "SELECT count(pg_drop_replication_slot(slot_name)) FROM pg_replication_slots WHERE slot_name = $1 AND database = current_database()"
	if c.Slot != c.name {
		if err := db.get(ctx, &found, drop, c.name); err != nil {
			return err
		}
	}
	if err := c.dropPublication(ctx, db, c.name+insertsSuffix); err != nil {
		return err
	}
	return c.dropPublication(ctx, db, c.name)
}

func (c *config) dropPublication(ctx context.Context, db *session, name string) error {
	var found struct{ Owned bool }
	err := db.get(ctx, &found, "SELECT bool_or(pg_has_role(pubowner, 'USAGE')) AND "+mayWrite+" AS owned FROM pg_publication WHERE pubname = $1", name)
	if err != nil || !found.Owned || c.Publication == name {
		return err
	}
	return db.exec(ctx, "DROP PUBLICATION IF EXISTS "+quote(name))
}

// parseForSlot ignores the tables, of which a SQL job may have more than a specification without its plan.
func parseForSlot(spec connector.Spec, env *connector.Env) (*config, error) {
	spec.SQL = nil
	spec.Topics = spec.Topics[:min(len(spec.Topics), MaxTables)]
	return parse(spec, env)
}
