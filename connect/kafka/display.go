package kafka

import "strings"

// DisplayName names what the source reads, for the web UI.
func (t *Topics[T]) DisplayName() string { return t.set.displayName() }

// LagUnit returns "offsets"; see stream.Source.
func (*Topics[T]) LagUnit() string { return "offsets" }

// DisplayName names what the source reads, for the web UI.
func (s tableSource[E]) DisplayName() string { return "topic " + s.topic }

// LagUnit returns "offsets"; see stream.Source.
func (tableSource[E]) LagUnit() string { return "offsets" }

// RecordTest tells package stream that the end of a transaction is no record.
func (s tableSource[E]) RecordTest() any { return s.isRecord }

// DisplayName names what the sink writes, for the web UI.
func (p *Producer[T]) DisplayName() string { return sinkDisplayName(p.topic, p.topicOf != nil) }

// DisplayName names what the sink writes, for the web UI.
func (m mirror[T]) DisplayName() string {
	if m.of == nil {
		return ""
	}
	return m.of.DisplayName()
}

func (s *settings) displayName() string {
	switch {
	case s.pattern != nil:
		pattern := strings.TrimPrefix(s.pattern.String(), "^(?:")
		return "topics matching " + strings.TrimSuffix(pattern, ")$")
	case len(s.topics) == 1:
		return "topic " + s.topics[0]
	}
	return "topics " + strings.Join(s.topics, ", ")
}

func sinkDisplayName(topic string, chosen bool) string {
	switch {
	case !chosen:
		return "topic " + topic
	case topic == "":
		return "topics by record"
	}
	return "topic " + topic + " and others"
}
