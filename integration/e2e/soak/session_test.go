//go:build full

package soak

import (
	"context"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

// session is a connection that is opened again after an error.
type session struct {
	url  string
	conn *pgconn.PgConn
}

// query returns the rows of the last statement.
func (s *session) query(sql string) (rows [][][]byte, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Patience())
	defer cancel()
	if s.conn == nil {
		if s.conn, err = pgconn.Connect(ctx, s.url+"?sslmode=disable&password="+postgrestest.Password); err != nil {
			return nil, err
		}
	}
	results, err := s.conn.Exec(ctx, sql).ReadAll()
	if err != nil {
		s.close()
		return nil, err
	}
	return results[len(results)-1].Rows, nil
}

// numbers returns the result of a query for names and whole numbers.
func (s *session) numbers(sql string) (map[string]int64, error) {
	rows, err := s.query(sql)
	byName := map[string]int64{}
	for i := 0; i < len(rows) && err == nil; i++ {
		byName[string(rows[i][0])], err = strconv.ParseInt(string(rows[i][1]), 10, 64)
	}
	return byName, err
}

// expectNone returns an error that quotes the first row of a query, if there is one.
func (s *session) expectNone(sql string) error {
	rows, err := s.query(sql)
	if len(rows) > 0 {
		return fmt.Errorf("%s returns %s", sql, rows[0])
	}
	return err
}

func (s *session) close() {
	if s.conn != nil {
		s.conn.Close(context.Background())
		s.conn = nil
	}
}
