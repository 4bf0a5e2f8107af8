package jetstream

// Unheard is the silence after which a reader makes another consumer.
const Unheard = unheard
