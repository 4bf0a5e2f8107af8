package nexmark

// Of 50 consecutive events, an epoch, the first is a person, the next 3 are auctions, and 46 are bids.
const (
	epoch    = 50
	people   = 1
	auctions = 3
)

// IDs count from here on.
const (
	FirstPerson, FirstAuction = 1000, 1000
	FirstCategory, Categories = 10, 5
)

const (
	hotOf   = 100 // one in so many is the hot one: the first auction and seller of each hundred, and the second bidder
	lead    = 10  // people and auctions may be referred to so many before they are there
	shuffle = 953 // the step in which a group in disorder is walked through
)

// A Generator makes the events of a stream, from any place on. It is for one goroutine.
type Generator struct {
	Config // in force; not to be changed

	n       int64 // the number of the event, from 0. All of the event is a function of it
	event   Event
	person  Person
	auction Auction
	bid     Bid
	links   []link
}

// New returns a generator. Its error names a setting that is impossible.
func New(c Config) (*Generator, error) {
	c, err := c.withDefaults()
	return &Generator{Config: c, links: links()}, err
}

// Event returns the event at a place of the stream, from 0 on. The event is valid until the next call, and its texts are
// not to be changed; Clone makes one to be kept. No call allocates, but the first ones.
func (g *Generator) Event(place int64) *Event {
	n := g.number(place)
	e := &g.event
	g.n, *e = n, Event{Time: g.time(n)}
	r := seeded(n)
	switch rest := n % epoch; {
	case rest < people:
		e.Person = &g.person
		g.newPerson(e, &r)
	case rest < people+auctions:
		e.Auction = &g.auction
		g.newAuction(e, &r)
	default:
		e.Bid = &g.bid
		g.newBid(e, &r)
	}
	return e
}

// Events returns the events from one place to before another, to be kept.
func (g *Generator) Events(from, to int64) []Event { return clones(from, to, g.Event) }

func clones(from, to int64, event func(place int64) *Event) []Event {
	events := make([]Event, 0, max(0, to-from))
	for place := from; place < to; place++ {
		events = append(events, event(place).Clone())
	}
	return events
}

// Watermark returns an event time that no event at this place or a later one is before.
func (g *Generator) Watermark(place int64) int64 { return g.time(place - place%g.Disorder) }

// PlaceOf returns the place of the i-th event, from 0 on, that one of several parallel sources makes. Each makes whole epochs
// in turn, so that all have persons, auctions and bids, and are equally far in event time.
func PlaceOf(i int64, source, sources int) int64 {
	return (i/epoch*int64(sources)+int64(source))*epoch + i%epoch
}

// number returns which event is at a place.
func (g *Generator) number(place int64) int64 {
	if g.Disorder == 1 {
		return place
	}
	return place - place%g.Disorder + place*shuffle%g.Disorder
}

func (g *Generator) time(n int64) int64 { return g.Base + n*int64(g.Delay)/1e6 }

func (g *Generator) newPerson(e *Event, r *random) {
	p := e.Person
	p.ID = FirstPerson + lastPerson(g.n)
	p.Time = e.Time
	p.Name = append(p.Name[:0], r.of(firstNames)...)
	p.Name = append(p.Name, ' ')
	p.Name = append(p.Name, r.of(lastNames)...)
	p.Email = append(r.text(p.Email[:0], 7), '@')
	p.Email = append(r.text(p.Email, 5), ".com"...)
	p.CreditCard = p.CreditCard[:0]
	for i := range 4 {
		if i > 0 {
			p.CreditCard = append(p.CreditCard, ' ')
		}
		d := r.below(10_000)
		p.CreditCard = append(p.CreditCard, byte('0'+d/1000), byte('0'+d/100%10), byte('0'+d/10%10), byte('0'+d%10))
	}
	p.City = append(p.City[:0], r.of(cities)...)
	p.State = append(p.State[:0], r.of(states)...)
	size := 8 + len(p.Name) + len(p.Email) + len(p.CreditCard) + len(p.City) + len(p.State)
	p.Extra = r.filler(p.Extra[:0], size, g.PersonBytes)
}

func (g *Generator) newAuction(e *Event, r *random) {
	a := e.Auction
	a.ID = FirstAuction + lastAuction(g.n)
	a.Time = e.Time
	if r.below(int32(g.HotSellers)) > 0 {
		a.Seller = FirstPerson + lastPerson(g.n)/hotOf*hotOf
	} else {
		a.Seller = g.someone(g.n, r)
	}
	a.Category = FirstCategory + int64(r.below(Categories))
	a.InitialBid = r.price()
	// On average an auction is open until as many others as are open at a time have begun.
	horizon := g.time(g.n+g.OpenAuctions*epoch/auctions) - e.Time
	a.Expires = e.Time + 1 + r.long(max(1, 2*horizon))
	a.Item = r.text(a.Item[:0], 20)
	a.Description = r.text(a.Description[:0], 100)
	a.Reserve = a.InitialBid + r.price()
	a.Extra = r.filler(a.Extra[:0], 6*8+len(a.Item)+len(a.Description), g.AuctionBytes)
}

func (g *Generator) newBid(e *Event, r *random) {
	b := e.Bid
	b.Time = e.Time
	last := lastAuction(g.n)
	if r.below(int32(g.HotAuctions)) > 0 {
		b.Auction = FirstAuction + last/hotOf*hotOf
	} else {
		first := max(0, last-g.OpenAuctions)
		b.Auction = FirstAuction + first + r.long(last-first+1+lead)
	}
	if r.below(int32(g.HotBidders)) > 0 {
		b.Bidder = FirstPerson + lastPerson(g.n)/hotOf*hotOf + 1
	} else {
		b.Bidder = g.someone(g.n, r)
	}
	b.Price = r.price()
	b.Extra = r.filler(b.Extra[:0], 4*8, g.BidBytes)
	link := &g.links[linkOf(g.n)]
	b.Channel, b.URL = link.channel, link.url
}

// someone draws an active person, or one that is about to come.
func (g *Generator) someone(n int64, r *random) int64 {
	there := lastPerson(n) + 1
	active := min(there, g.ActivePeople)
	return FirstPerson + there - active + r.long(active+lead)
}

// lastPerson returns how many people were there before the newest one, at event n.
func lastPerson(n int64) int64 { return n / epoch }

// lastAuction returns how many auctions were there before the newest one, at event n: -1 at event 0.
func lastAuction(n int64) int64 {
	return n/epoch*auctions + min(n%epoch-people, auctions-1)
}

var (
	firstNames = []string{"Peter", "Paul", "Luke", "John", "Saul", "Vicky", "Kate", "Julie", "Sarah", "Deiter", "Walter"}
	lastNames  = []string{"Shultz", "Abrams", "Spencer", "White", "Bartels", "Walton", "Smith", "Jones", "Noris"}
	cities     = []string{"Phoenix", "Los Angeles", "San Francisco", "Boise", "Portland", "Bend", "Redmond", "Seattle", "Kent", "Cheyenne"}
	states     = []string{"AZ", "CA", "ID", "OR", "WA", "WY"}
)
