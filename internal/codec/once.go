package codec

import "reflect"

// Once returns what derive makes of a type, and keeps it with the forms: until a codec is
// registered, which may change it. There must be one function for each F, and any goroutine must
// be free to use its results.
func Once[F any](t reflect.Type, derive func(reflect.Type) (F, error)) (F, error) {
	key := [2]reflect.Type{t, reflect.TypeFor[F]()}
	if known, ok := forms.Load(key); ok {
		return known.(F), nil
	}
	f, err := derive(t)
	if err == nil {
		forms.Store(key, f)
	}
	return f, err
}
