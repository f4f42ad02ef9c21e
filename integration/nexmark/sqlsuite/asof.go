package sqlsuite

import (
	"fmt"
	"time"
)

// AsOfJoin joins each bid with the reserve price that its auction had at that time. It is not a query of Nexmark.
var AsOfJoin = Query{
	Name: "join", Types: []string{"bigint", "bigint", "bigint"},
	Text: "SELECT b.auction, b.price, a.reserve FROM bid b " +
		"JOIN LATERAL (SELECT reserve FROM auction a WHERE a.id = b.auction AND a.date_time <= b.date_time ORDER BY a.date_time DESC LIMIT 1) a ON true",
}

// Versions generates the events of AsOfJoin, one in each millisecond: a version of one of 1,000 auctions, and then ten bids.
type Versions struct{ events int }

// Next returns the next event.
func (v *Versions) Next() []byte {
	const auctions, stride = 1000, 7919
	n := v.events
	v.events++
	at := time.Date(2024, time.January, 1, 0, 0, 0, n*int(time.Millisecond), time.UTC).Format("2006-01-02 15:04:05.000")
	if n%11 == 0 {
		return fmt.Appendf(nil, `{"dateTime":"%s","event_type":1,"auction":{"id":%d,"reserve":%d}}`, at, n/11%auctions, n)
	}
	return fmt.Appendf(nil, `{"dateTime":"%s","event_type":2,"bid":{"auction":%d,"price":%d}}`, at, n*stride%auctions, n)
}
