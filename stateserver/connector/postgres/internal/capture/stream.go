package capture

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pglogrepl"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

const (
	// statusEvery is how often the server hears from the source, also while the job takes no records.
	statusEvery = 500 * time.Millisecond
	// silenceLimit is how long the source listens in vain before it gives a connection up.
	silenceLimit = 2 * time.Minute
	// largestChange bounds a message of the slot. It is far above the size of a record, because the message also has the columns that
	// the source leaves out. A message must also fit into a quarter of the heap, or it would end each node that reads the slot.
	largestChange = 256 << 20
)

func largestMessage() int { return int(min(largestChange, debug.SetMemoryLimit(-1)/4)) }

// DialReplication opens a connection that speaks the replication protocol.
func (c *Config) DialReplication(ctx context.Context) (*pgconn.PgConn, error) {
	db, err := c.logIn(ctx, []string{limitTimeout}, func(pc *pgconn.Config) {
		pc.RuntimeParams["replication"] = "database"
		pc.ValidateConnect = nil
		pc.MaxProtocolMessageBodyLen = largestMessage()
		pc.DialFunc = gathering(pc.DialFunc, 1, serverPacket, changesPause)
	})
	if pgquery.HasCode(err, pgquery.NoPrivilege) {
		return nil, NeedsUser("the user may not read the WAL; as a superuser, run: ALTER ROLE %s REPLICATION; or on Amazon RDS: GRANT rds_replication TO %[1]s;", c.QuotedUser())
	}
	if err != nil {
		return nil, err
	}
	return db.Conn, nil
}

// limitTimeout keeps the connection's wal_sender_timeout at a minute or below. While the server skips a large transaction, it answers
// only after half of that time, which must be less than silenceLimit.
const limitTimeout = `SELECT set_config(name, least(nullif(setting::int, 0), 60000)::text, false) FROM pg_settings WHERE name = 'wal_sender_timeout'`

// stream is a connection on which the slot sends its changes.
type stream struct {
	// mu guards the fields below, which the goroutine for status updates uses too.
	mu sync.Mutex
	pg *pgconn.PgConn
	// `received` is the highest position that the server has mentioned. `confirmed` is the slot's position.
	received, confirmed LSN
	// `silence` is how long the source has listened since the last message.
	silence time.Duration
	// `committed` returns the position up to which the slot may be confirmed.
	committed func() LSN
	// `abandoned` reports whether the server has ended the reader's connection for queries.
	abandoned func() bool
	stop      chan struct{}
	// `mute` is set while the stream must confirm nothing, because the server could take it for a synchronous standby.
	mute bool
	// `streams` is set if the server may send large transactions before their commits.
	streams bool
}

// `start` asks for the changes of the transactions that commit at `from` or later.
func (s *stream) start(ctx context.Context, slot string, publications []string, from LSN) error {
	names := "publication_names '" + strings.ReplaceAll(strings.Join(publications, ","), "'", "''") + "'"
	options := pglogrepl.StartReplicationOptions{Mode: pglogrepl.LogicalReplication, PluginArgs: []string{"proto_version '1'", names}}
	if s.streams {
		options.PluginArgs = []string{"proto_version '2'", "streaming 'on'", names}
	}
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	if err := pglogrepl.StartReplication(ctx, s.pg, pgquery.Quote(slot), pglogrepl.LSN(from), options); err != nil {
		return err
	}
	s.stop = make(chan struct{})
	go s.keepAlive()
	return nil
}

// keepAlive sends the status until the stream is closed. A server that shuts down ends all other connections, and then waits until
// the slot is confirmed to the end of the log, which a stalled job never does. So keepAlive hangs up then.
func (s *stream) keepAlive() {
	tick := time.NewTicker(statusEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			if s.abandoned() {
				s.hangUp()
				return
			}
			_ = s.ask() // the next receive finds a broken connection
		case <-s.stop:
			return
		}
	}
}

// `ask` confirms the slot, and asks the server how far it has read its log.
func (s *stream) ask() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sendStatus(true)
}

// sendStatus confirms the slot up to the newest completed checkpoint, and no further, since a restore needs the rest. It withdraws the
// flushed position at once, because the server never chooses a connection without one as a synchronous standby.
func (s *stream) sendStatus(wantsReply bool) error {
	if s.pg.IsClosed() {
		return io.ErrClosedPipe
	}
	if err := s.pg.Conn().SetWriteDeadline(time.Now().Add(QueryTimeout)); err != nil {
		return err
	}
	if committed := s.committed(); committed > s.confirmed && !s.mute {
		s.confirmed = committed
		s.pg.Frontend().Send(s.status(committed, false))
	}
	s.pg.Frontend().Send(s.status(0, wantsReply))
	return s.pg.Frontend().Flush()
}

// postgresEpoch is the start of the year 2000, in microseconds since 1970.
const postgresEpoch = 946_684_800_000_000

// `status` returns a status update. pglogrepl cannot send one without a flushed position.
func (s *stream) status(flushed LSN, wantsReply bool) *pgproto3.CopyData {
	data := []byte{pglogrepl.StandbyStatusUpdateByteID}
	for _, at := range []LSN{max(s.received, s.confirmed), flushed, s.confirmed} {
		data = binary.BigEndian.AppendUint64(data, uint64(at))
	}
	data = binary.BigEndian.AppendUint64(data, uint64(time.Now().UnixMicro()-postgresEpoch))
	if wantsReply {
		return &pgproto3.CopyData{Data: append(data, 1)}
	}
	return &pgproto3.CopyData{Data: append(data, 0)}
}

// receive passes messages to the decoder for as long as the decoder wants them.
func (s *stream) receive(d *decoder) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	began, deadline := time.Now(), time.Duration(0)
	for patience := d.patience(); patience > 0; patience = d.patience() {
		if patience != deadline { // a context for each message would cost more than the message
			deadline = patience
			if err := s.pg.Conn().SetReadDeadline(began.Add(deadline)); err != nil {
				return err
			}
		}
		m, err := s.pg.ReceiveMessage(context.Background())
		if pgconn.Timeout(err) && !s.pg.IsClosed() {
			s.silence += deadline
			if s.silence > silenceLimit {
				return fmt.Errorf("the server has sent nothing for %s", silenceLimit)
			}
			return nil
		}
		if err == nil {
			s.silence = 0
			err = s.dispatch(m, d)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *stream) dispatch(m pgproto3.BackendMessage, d *decoder) error {
	switch m := m.(type) {
	case *pgproto3.ErrorResponse:
		return pgconn.ErrorResponseToPgError(m)
	case *pgproto3.CopyDone, *pgproto3.CommandComplete:
		return errors.New("the server has ended the replication")
	case *pgproto3.CopyData:
		if len(m.Data) > 0 && m.Data[0] == pglogrepl.XLogDataByteID {
			data, err := pglogrepl.ParseXLogData(m.Data[1:])
			if err != nil {
				return err
			}
			return d.message(data.WALData)
		}
		if len(m.Data) > 0 && m.Data[0] == pglogrepl.PrimaryKeepaliveMessageByteID {
			return s.keptAlive(m.Data[1:], d)
		}
	}
	return nil
}

func (s *stream) keptAlive(data []byte, d *decoder) error {
	k, err := pglogrepl.ParsePrimaryKeepaliveMessage(data)
	if err != nil {
		return err
	}
	s.received = max(s.received, LSN(k.ServerWALEnd))
	if k.ReplyRequested {
		if err := s.sendStatus(false); err != nil {
			return err
		}
	}
	return d.reached(LSN(k.ServerWALEnd))
}

func (s *stream) close() {
	close(s.stop)
	s.hangUp()
}

// hangUp confirms the slot a last time, and ends the connection.
func (s *stream) hangUp() {
	s.mu.Lock()
	defer s.mu.Unlock()
	_ = s.sendStatus(false) // the successor confirms the slot too
	pgquery.HangUp(s.pg)
}
