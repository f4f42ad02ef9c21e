package demo

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
)

const (
	shopTables = `CREATE TABLE customers (id int PRIMARY KEY, country text);
		CREATE TABLE orders (id serial PRIMARY KEY, customer_id int REFERENCES customers, cents int);
		INSERT INTO customers SELECT i, (ARRAY['de', 'fr', 'us'])[1 + (i - 1) % 3] FROM generate_series(1, 30) i;
		INSERT INTO orders (customer_id, cents) VALUES (1, 300), (2, 200), (3, 100)`
	revenueQuery = "SELECT country, sum(cents) FROM orders JOIN customers c ON c.id = customer_id GROUP BY 1"
	firstOrder   = "INSERT INTO orders (customer_id, cents) VALUES (1, 50)"

	// shopPause is the time between two transactions.
	shopPause = 10 * time.Millisecond
)

// shop is the application, which keeps changing the tables.
type shop struct {
	stopping, done chan struct{}
	// These are valid once `done` is closed.
	transactions int64
	err          error
}

// openShop commits transactions until `close` is called or ctx ends.
func openShop(ctx context.Context, db *database) *shop {
	s := &shop{stopping: make(chan struct{}), done: make(chan struct{})}
	bug.Go(func() {
		defer close(s.done)
		s.err = s.run(ctx, db)
	})
	return s
}

func (s *shop) run(ctx context.Context, db *database) error {
	conn, err := db.connect(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(ctx) }() // everything is committed
	for {
		if err := conn.Exec(ctx, nextTransaction(s.transactions)).Close(); err != nil {
			return err
		}
		s.transactions++
		select {
		case <-s.stopping:
			return nil
		case <-time.After(shopPause):
		}
	}
}

// nextTransaction returns the statement of transaction n. Most are inserts.
func nextTransaction(n int64) string {
	const anyOrder = "id = (SELECT id FROM orders ORDER BY random() LIMIT 1)"
	customer, cents := 1+rand.IntN(30), 1+rand.IntN(500)
	switch n % 10 {
	case 3:
		return fmt.Sprintf("UPDATE orders SET cents = %d WHERE %s", cents, anyOrder)
	case 6:
		return "DELETE FROM orders WHERE " + anyOrder
	case 9:
		return fmt.Sprintf("UPDATE customers SET country = (ARRAY['de', 'fr', 'us'])[%d] WHERE id = %d", 1+rand.IntN(3), customer)
	}
	return fmt.Sprintf("INSERT INTO orders (customer_id, cents) VALUES (%d, %d)", customer, cents)
}

// `close` waits for the last commit, and returns the number of transactions.
func (s *shop) close() (int64, error) {
	close(s.stopping)
	<-s.done
	return s.transactions, s.err
}
