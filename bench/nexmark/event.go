package nexmark

import "bytes"

// An Event is one event of the stream: a new person, a new auction or a bid. The other two are nil.
type Event struct {
	Time    int64 // event time, in milliseconds since 1970. The person, auction or bid has the same
	Person  *Person
	Auction *Auction
	Bid     *Bid
}

// A Person may sell and bid from now on.
type Person struct {
	ID                                   int64
	Name, Email, CreditCard, City, State []byte
	Time                                 int64
	Extra                                []byte // fills the event up to its size
}

// An Auction is open from its Time until it Expires.
type Auction struct {
	ID                int64
	Item, Description []byte
	InitialBid        int64 // cents
	Reserve           int64 // cents; no bid below it wins
	Time, Expires     int64
	Seller            int64 // a Person's ID
	Category          int64
	Extra             []byte
}

// A Bid is an offer for an auction, which may have expired, or not have been opened yet.
type Bid struct {
	Auction, Bidder int64 // an Auction's and a Person's ID
	Price           int64 // cents
	Channel, URL    []byte
	Time            int64
	Extra           []byte
}

// Clone returns a copy that shares nothing with the event.
func (e *Event) Clone() Event {
	c := *e
	switch {
	case e.Person != nil:
		p := *e.Person
		for _, text := range []*[]byte{&p.Name, &p.Email, &p.CreditCard, &p.City, &p.State, &p.Extra} {
			*text = bytes.Clone(*text)
		}
		c.Person = &p
	case e.Auction != nil:
		a := *e.Auction
		for _, text := range []*[]byte{&a.Item, &a.Description, &a.Extra} {
			*text = bytes.Clone(*text)
		}
		c.Auction = &a
	default:
		b := *e.Bid
		for _, text := range []*[]byte{&b.Channel, &b.URL, &b.Extra} {
			*text = bytes.Clone(*text)
		}
		c.Bid = &b
	}
	return c
}
