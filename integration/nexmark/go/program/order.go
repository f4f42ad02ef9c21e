package program

import (
	"encoding/json"
	"time"
)

// Order is the row of the queries that measure connectors.
type Order struct {
	ID       int64       `json:"id"`
	Customer int64       `json:"customer"`
	Product  string      `json:"product"`
	Quantity int32       `json:"quantity"`
	Amount   json.Number `json:"amount" column:"DECIMAL(12,2)"`
	Discount float64     `json:"discount"`
	Paid     bool        `json:"paid"`
	Note     string      `json:"note"`
	Placed   time.Time   `json:"placed"`
	Country  string      `json:"country"`
}
