// Package web shows topologies in a browser: a live graph, each recovery with what was asked for, state, event time, workers and events.
//
//	http.Handle("/", web.Keyed(key, web.New(client)))
//
// A Source answers the same requests as the commands of askback send, and the page is made from the same views as their --json. So
// its numbers are theirs. Present rates are its own: differences of the same counts between two moments. The plots of the last
// hour come from the Source, which records them with package history.
//
// The pages of NewOperable also read output, tuples and state, and send operations: each on a connection of its own, which the user's role limits.
// Those of New read state and take savepoints only from a Source that is a Local.
//
// The page asks for no credentials. It is served on loopback only, to requests that name a host of loopback, so that no page from elsewhere
// can read it under another name; a key keeps other users of the machine out. Everything is in the program; nothing is loaded from a network.
// With NewGuarded, the authentication of the server decides in place of the address.
//
// # Goroutines and bounds
//
//   - Each feed of output or tuples has a goroutine and a connection, until 10 s after the last
//     request or Page.Close. There are at most 8 feeds, each with the newest 2,000 lines or 1 MiB.
//   - Operations beyond 30 a minute are refused.
//   - The rates of two minutes, and a copy of the last hour, are kept for the 32 topologies that were viewed last.
package web
