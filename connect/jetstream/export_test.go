package jetstream

// Unheard is the silence after which a reader makes another consumer.
const Unheard = unheard

// ListedHoles is the most holes whose numbers a source asks for.
var ListedHoles = &listedHoles
