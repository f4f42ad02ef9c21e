package program

// The kinds of events.
const (
	Person = iota
	Auction
	Bid
)

// Event is a person, an auction or a bid.
type Event struct {
	Kind    int      `json:"kind"`
	Auction int64    `json:"auction,omitempty"`
	Person  int64    `json:"person"`
	Price   int64    `json:"price,omitempty"`
	Time    int64    `json:"time"`
	Channel string   `json:"channel"`
	URL     string   `json:"url"`
	Extra   string   `json:"extra"`
	Details *Details `json:"details,omitempty"`
}

// Details are present in large events only.
type Details struct {
	Seller Seller   `json:"seller"`
	Tags   []string `json:"tags"`
	Items  []Item   `json:"items"`
}

// Seller offers the items of an event.
type Seller struct {
	Name    string  `json:"name"`
	Rating  float64 `json:"rating"`
	Address Address `json:"address"`
}

// Address is where a seller lives.
type Address struct {
	Street string `json:"street"`
	City   string `json:"city"`
	Zip    string `json:"zip"`
}

// Item is one article of an event.
type Item struct {
	SKU      string  `json:"sku"`
	Title    string  `json:"title"`
	Quantity int     `json:"quantity"`
	Price    float64 `json:"price"`
}
